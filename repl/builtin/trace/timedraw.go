package trace

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/repl/print"
)

const (
	axisDistance    = 15 // columns between two times above the drawing
	fewestColumns   = 20
	letters         = "abcdefghijklmnopqrstuvwxyz" // for the newest marks
	newestSentences = 30                           // below the drawing
)

// signs draw the states, in the order of the legend.
var signs = []struct {
	state      state
	sign, text string
}{
	{leading, "█", "leader with its term"}, {cutOff, "▒", "leader without a majority"}, {follower, "─", "follower"},
	{candidate, "▲", "candidate"}, {leaderless, "·", "knows no leader"}, {paused, "=", "paused"}, {down, " ", "not running"}, {unknown, "?", "unknown"},
}

// Draw implements print.Drawer.
func (t timeline) Draw(width int) string {
	lines := t.chart(width)
	for _, s := range t.sentences() {
		lines = append(lines, print.Wrap(s, widthOf(width), len("a  ")+len(clock)+2))
	}
	return strings.Join(lines, "\n")
}

// DrawLeaders is Draw for the report of a failed test, which lists the faults by itself. If it is brief, it has no
// sentences.
func (t timeline) DrawLeaders(width int, brief bool) string {
	t.Marks = nil
	if brief {
		return strings.Join(t.chart(width), "\n")
	}
	return t.Draw(width)
}

// chart returns the rows of the drawing, with their legend.
func (t timeline) chart(width int) []string {
	label := len("no leader")
	for _, name := range t.Members {
		if fitsBeside(name, width) {
			label = max(label, print.Width(name))
		}
	}
	label += 2
	width = widthOf(width)
	columns := max(width-label, fewestColumns)
	lines := []string{strings.Repeat(" ", label) + print.Dim(t.axis(columns))}
	for _, name := range t.Members {
		lines = append(lines, strings.TrimRight(labelOf(bold(name), label)+t.row(name, columns), " "))
	}
	if len(t.Gaps) > 0 {
		lines = append(lines, bad(print.Pad("no leader", label)+t.gapRow(columns)))
	}
	if len(t.Marks) > 0 {
		lines = append(lines, warning(print.Pad("marks", label)+t.markRow(columns)))
	}
	return append(lines, print.Dim(print.Wrap(t.legend(), width, 0)))
}

// column returns the column of a time.
func (t timeline) column(at time.Time, columns int) int {
	part := float64(at.Sub(t.From)) / float64(max(t.To.Sub(t.From), 1))
	return int(max(min(part, 1), 0) * float64(columns-1))
}

// cells returns the first and the last column of a span.
func (t timeline) cells(s span, columns int) (first, last int) {
	first, last = t.column(s.From, columns), columns-1
	if !s.To.IsZero() {
		last = t.column(s.To, columns)
	}
	return first, last
}

// axis writes times above their columns.
func (t timeline) axis(columns int) string {
	text, layout := "", "15:04:05"
	column := t.To.Sub(t.From) / time.Duration(columns-1)
	if column*axisDistance < 2*time.Second {
		layout = "15:04:05.0"
	}
	for c := 0; c+len(layout) <= columns; c += axisDistance {
		text = print.Pad(text, c) + t.From.Add(time.Duration(c)*column).Format(layout)
	}
	return text
}

// row draws what a member was. A column that several states share shows a candidate if there was one,
// because few members are candidates for long.
func (t timeline) row(member string, columns int) string {
	colors := t.colors()
	row := slices.Repeat([]string{"?"}, columns)
	for _, s := range t.Spans {
		if s.Member != member {
			continue
		}
		first, last := t.cells(s, columns)
		for c := first; c <= last; c++ {
			if c > first || row[c] != (span{State: candidate}).sign(colors) {
				row[c] = s.sign(colors)
			}
		}
		if term := fmt.Sprint(s.Term); s.State == leading && first+1+len(term) <= last {
			for i := range term {
				row[first+1+i] = colors.paint(s.Term, term[i:i+1])
			}
		}
	}
	return strings.Join(row, "")
}

// colors returns the colors of the terms that had a leader.
func (t timeline) colors() termColors {
	var terms []uint64
	for _, s := range t.Leaders {
		terms = append(terms, s.Term)
	}
	return colorsOfTerms(terms)
}

func (s span) sign(colors termColors) string {
	sign := "?"
	for _, known := range signs {
		if known.state == s.State {
			sign = known.sign
		}
	}
	switch s.State {
	case leading:
		return colors.paint(s.Term, sign)
	case candidate, cutOff:
		return warning(sign)
	}
	return sign
}

// gapRow marks the times without a leader.
func (t timeline) gapRow(columns int) string {
	row := slices.Repeat([]rune{' '}, columns)
	for _, s := range t.Gaps {
		first, last := t.cells(s, columns)
		for c := first; c <= last; c++ {
			row[c] = '!'
		}
	}
	return strings.TrimRight(string(row), " ")
}

// markRow has a letter for each of the newest marks, and a star for the others.
func (t timeline) markRow(columns int) string {
	row := slices.Repeat([]rune{' '}, columns)
	for i, e := range t.Marks {
		c := t.column(e.Time, columns)
		for c < columns-1 && row[c] != ' ' && row[c] != '*' {
			c++
		}
		row[c] = t.letter(i)
	}
	return strings.TrimRight(string(row), " ")
}

func (t timeline) letter(mark int) rune {
	if i := mark - max(len(t.Marks)-len(letters), 0); i >= 0 {
		return rune(letters[i])
	}
	return '*'
}

// legend explains the signs that are in the drawing.
func (t timeline) legend() string {
	var texts []string
	for _, sign := range signs {
		if !slices.ContainsFunc(t.Spans, func(s span) bool { return s.State == sign.state }) {
			continue
		}
		text := sign.sign + " " + sign.text
		if sign.state == down {
			text = "blank: not running"
		}
		texts = append(texts, strings.ReplaceAll(text, " ", "\u00a0"))
	}
	return strings.Join(texts, ", ")
}

// sentences say who was leader, when there was none, and what the marks are.
func (t timeline) sentences() []string {
	type sentence struct {
		at   time.Time
		text string
	}
	var all []sentence
	add := func(at time.Time, letter rune, text string) {
		all = append(all, sentence{at, fmt.Sprintf("%c  %s  %s", letter, print.Dim(at.Format(clock)), text)})
	}
	for i, e := range t.Marks {
		add(e.Time, t.letter(i), e.Text)
	}
	for _, s := range t.Gaps {
		text := "no leader for "
		if s.unproven || (s.To.IsZero() && t.mayHide) {
			text = "no leader among the members that answered for "
		}
		add(s.From, ' ', bad(text+s.length(t.To)+s.origin()))
	}
	colors := t.colors()
	for _, s := range t.Leaders {
		verb := "was"
		if s.To.IsZero() {
			verb = "has been"
		}
		lasted := fmt.Sprint(s.lasted(t.To))
		if !t.contested[s.Term] || s.dated == byLastContact { // its election, or its end, is not recorded
			lasted = "at least " + lasted
		}
		term := colors.paint(s.Term, fmt.Sprint("term ", s.Term))
		add(s.From, ' ', fmt.Sprintf("%s %s leader of %s for %s", s.Member, verb, term, lasted))
	}
	slices.SortStableFunc(all, func(a, b sentence) int { return a.at.Compare(b.at) })
	var lines []string
	if hidden := len(all) - newestSentences; hidden > 0 {
		all = all[hidden:]
		lines = append(lines, print.Dim(fmt.Sprintf("   … %d before", hidden)))
	}
	for _, s := range all {
		lines = append(lines, s.text)
	}
	return lines
}
