package trace

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"kv/repl/print"
)

const (
	afterWidth    = 11 // the times before the columns
	narrowestLane = 12
	widestLane    = 26
	arrowWidth    = 3 // what an arrow needs of a lane besides its text
)

// Draw implements print.Drawer.
func (w writeSteps) Draw(width int) string {
	lanes := []string{clientName, w.Leader}
	names := slices.Clone(w.Members)
	for _, s := range w.Steps { // a member may have been added meanwhile
		names = append(names, s.At, s.To)
	}
	for _, name := range names {
		if name != "" && !slices.Contains(lanes, name) {
			lanes = append(lanes, name)
		}
	}
	var lines []string
	switch lane := min((widthOf(width)-afterWidth)/len(lanes), widestLane); {
	case lane < narrowestLane, width > 0 && !w.fits(lanes, lane):
		lines = w.list(width)
	case width > 0 && print.Width(w.Title) > lane-arrowWidth:
		lines = append([]string{print.Wrap(w.Title, width, 0)}, w.withShortTitle().chart(lanes, lane)...)
	default:
		lines = w.chart(lanes, lane)
	}
	for _, sentence := range w.Summary {
		lines = append(lines, print.Wrap(sentence, widthOf(width), 0))
	}
	return strings.Join(lines, "\n")
}

// fits reports whether a chart has room for the names and for the texts of the steps, apart from the request.
func (w writeSteps) fits(lanes []string, lane int) bool {
	longName := func(name string) bool { return print.Width(name) >= lane }
	longText := func(s step) bool { return s.Text != w.Title && print.Width(s.Text) > lane-arrowWidth }
	return !slices.ContainsFunc(lanes, longName) && !slices.ContainsFunc(w.Steps, longText)
}

// withShortTitle returns the steps with only the first word of the request, such as "put".
func (w writeSteps) withShortTitle() writeSteps {
	w.Steps = slices.Clone(w.Steps)
	for i, s := range w.Steps {
		if s.Text == w.Title {
			w.Steps[i].Text, _, _ = strings.Cut(s.Text, " ")
		}
	}
	return w
}

// after writes a time before a step.
func after(d print.Duration) string {
	text := fmt.Sprintf("%.2f ms", float64(d)/float64(time.Millisecond))
	if d >= print.Duration(time.Second) {
		text = fmt.Sprintf("%.2f s", time.Duration(d).Seconds())
	}
	return print.Dim(fmt.Sprintf("%*s", afterWidth-2, text)) + "  "
}

// list writes the steps as lines, where there is no room for a column for each participant.
func (w writeSteps) list(width int) []string {
	var lines []string
	for _, s := range w.Steps {
		who := s.At
		if s.To != "" {
			who += " → " + s.To
		}
		lines = append(lines, print.Wrap(after(s.After)+highlight(who+": "+s.Text, s.Decisive), width, afterWidth))
	}
	return lines
}

func highlight(text string, decisive bool) string {
	if decisive {
		return good(text)
	}
	return text
}

// chart draws the steps with a column for each participant.
func (w writeSteps) chart(lanes []string, lane int) []string {
	head := strings.Repeat(" ", afterWidth)
	for _, name := range lanes {
		if name == w.Leader && lane > len(name)+len(" leader") {
			name += " leader"
		}
		head += center(name, lane)
	}
	lines := []string{bold(strings.TrimRight(head, " "))}
	for _, s := range w.Steps {
		row := newRow(len(lanes), lane)
		from, to := max(slices.Index(lanes, s.At), 0), slices.Index(lanes, s.To)
		if to < 0 {
			row.write(from*lane, center(s.Text, lane))
		} else {
			row.arrow(from, to, s.Text)
		}
		lines = append(lines, after(s.After)+highlight(strings.TrimRight(string(row.cells), " "), s.Decisive))
	}
	return lines
}

// row is a line of a chart: cells for columns of the terminal.
type row struct {
	cells []rune
	lane  int
}

func newRow(lanes, lane int) *row {
	r := &row{slices.Repeat([]rune{' '}, lanes*lane), lane}
	for i := range lanes {
		r.cells[r.middle(i)] = '│'
	}
	return r
}

// middle is the column of the line below the name of a participant.
func (r *row) middle(lane int) int { return lane*r.lane + r.lane/2 }

// arrow draws a message. Its text stands near the sender, so that that of a long arrow does not
// cover the lines between.
func (r *row) arrow(from, to int, text string) {
	left, right := r.middle(min(from, to)), r.middle(max(from, to))
	for i := left + 1; i < right; i++ {
		if r.cells[i] == '│' {
			r.cells[i] = '┼'
		} else {
			r.cells[i] = '─'
		}
	}
	text = runewidth.Truncate(text, r.lane-arrowWidth, "…")
	if print.Width(text)+5 <= r.lane {
		text = " " + text + " "
	}
	if from < to {
		r.cells[right-1] = '►'
		r.write(left+2, text)
	} else {
		r.cells[left+1] = '◄'
		r.write(right-1-print.Width(text), text)
	}
}

// write puts a text over the cells; blanks at its ends cover nothing.
func (r *row) write(at int, text string) {
	for _, c := range text {
		if at >= 0 && at < len(r.cells) && (c != ' ' || r.cells[at] != '│') {
			r.cells[at] = c
		}
		at++
	}
}

// center puts a text into the middle of a width.
func center(text string, width int) string {
	text = runewidth.Truncate(text, width-1, "…")
	left := (width - print.Width(text) + 1) / 2
	return print.Pad(strings.Repeat(" ", left)+text, width)
}
