package trace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/print"
)

// logs are the logs of all members. They are drawn below each other, with a column for each index.
type logs []memberLog

// logGrid is the part of the logs that a drawing shows.
type logGrid struct {
	leader *memberLog // the log that the others are compared with
	first  uint64     // the first index
	count  int        // of indexes
	cell   int        // width of an entry: its term and a mark
	legend []string
	colors termColors
}

// Draw implements print.Drawer.
func (l logs) Draw(width int) string {
	leader := l.leader()
	nameWidth, lastWidth := len("index"), len("last")
	names := make([]string, len(l))
	for i, m := range l {
		names[i] = m.Member
		if m.Role == client.RoleLeader && m.Term == leader.Term {
			names[i] += " leader"
		} else if m.Role == client.RoleLeader {
			names[i] += " stale leader"
		}
		if fitsBeside(names[i], width) {
			nameWidth = max(nameWidth, print.Width(names[i]))
		}
		lastWidth = max(lastWidth, len(fmt.Sprint(m.Last)))
	}
	width = widthOf(width)
	line := func(name, entries, last, committed string) string {
		return labelOf(name, nameWidth+2) + entries + print.Dim(fmt.Sprintf("  %*s  %9s", lastWidth, last, committed))
	}
	g := l.grid(leader, width-print.Width(line("", "", "", "")))
	lines := []string{line(print.Dim("index"), g.ruler(), "last", "committed")}
	for i := range l {
		if m := &l[i]; m.Answered {
			lines = append(lines, line(bold(names[i]), g.row(m), fmt.Sprint(m.Last), fmt.Sprint(m.Commit)))
		} else {
			lines = append(lines, labelOf(bold(names[i]), nameWidth+2)+bad("no answer"))
		}
	}
	lines = append(lines, print.Dim(print.Wrap(strings.Join(g.legend, ", ")+".", width, 0)))
	for _, m := range l {
		for _, e := range m.Overwritten {
			if e.Index >= g.first {
				lines = append(lines, e.Draw(width))
			}
		}
	}
	for _, e := range leader.Damage {
		lines = append(lines, e.Draw(width))
	}
	return strings.Join(lines, "\n")
}

// leader returns the log that the others are compared with: that of the leader or, without one, of the
// member that would win an election. It is nil if no member answered.
func (l logs) leader() *memberLog {
	var best *memberLog
	for i := range l {
		if l[i].Answered && (best == nil || slices.Compare(l[i].rank(), best.rank()) > 0) {
			best = &l[i]
		}
	}
	return best
}

// rank orders logs: by the term if the member is a leader, then as an election does.
func (m *memberLog) rank() []uint64 {
	rank := []uint64{0, 0, m.Last}
	if m.Role == client.RoleLeader {
		rank[0] = m.Term
	}
	if len(m.Entries) > 0 {
		rank[1] = m.Entries[len(m.Entries)-1].Term
	}
	return rank
}

// termAt returns the term of the entry at an index, 0 if it is not there.
func (m *memberLog) termAt(index uint64) uint64 { return m.entryAt(index).Term }

// entryAt returns the zero entry if the entry at an index is not there.
func (m *memberLog) entryAt(index uint64) entry {
	i, ok := slices.BinarySearchFunc(m.Entries, index, func(e entry, index uint64) int { return cmp.Compare(e.Index, index) })
	if !ok {
		return entry{}
	}
	return m.Entries[i]
}

// grid selects the newest indexes that fit into a width, at least four.
func (l logs) grid(leader *memberLog, width int) *logGrid {
	g := &logGrid{leader: leader, legend: []string{"Each number is the term of an entry"}}
	last, highest := uint64(0), uint64(0)
	for _, m := range l {
		last = max(last, m.Last)
		for _, e := range m.Entries {
			highest = max(highest, e.Term)
		}
	}
	g.cell = len(fmt.Sprint(highest)) + 1
	g.count = int(min(uint64(min(max(width/g.cell, 4), compared)), last))
	g.first = last - uint64(g.count) + 1
	rows := make([][]uint64, len(l))
	for i := range l {
		for column := range g.count {
			rows[i] = append(rows[i], l[i].termAt(g.first+uint64(column)))
		}
	}
	g.colors = colorsOfTerms(rows...)
	return g
}

// ruler writes each fifth index above its column.
func (g *logGrid) ruler() string {
	text, width := "", g.count*g.cell
	for i := range g.count {
		index := g.first + uint64(i)
		label := fmt.Sprint(index)
		end := (i+1)*g.cell - 1 // without the mark
		if at := max(end-len(label), 0); i == 0 || index%5 == 0 && at > len(text) && end <= width {
			text = print.Pad(text, at) + label
		}
	}
	return print.Dim(print.Pad(text, width))
}

// row draws the log of a member.
func (g *logGrid) row(m *memberLog) string {
	var b strings.Builder
	for i := range g.count {
		index := g.first + uint64(i)
		term := m.termAt(index)
		text, mark := fmt.Sprintf("%*d", g.cell-1, term), " "
		if index == m.Commit {
			mark = g.explain("│", "the commit index")
		}
		switch {
		case term == 0 && index <= m.Snapshot:
			text = print.Dim(fmt.Sprintf("%*s", g.cell-1, g.explain("▒", "an entry that is only in the snapshot")))
		case term == 0:
			text = print.Dim(fmt.Sprintf("%*s", g.cell-1, g.explain("·", "a missing entry")))
		case m.entryAt(index).State == committedLost:
			text, mark = bad(text), bad(g.explain("×", "a committed entry that is lost"))
		case g.conflicts(m, index, term):
			text, mark = bad(text), bad(g.explain("!", "an entry that conflicts with the log of "+g.leader.Member))
		default:
			text = g.colors.paint(term, text)
		}
		b.WriteString(text + mark)
	}
	return b.String()
}

// explain adds a sign to the legend, and returns it.
func (g *logGrid) explain(sign, text string) string {
	if text = sign + "\u00a0" + text; !slices.Contains(g.legend, text) {
		g.legend = append(g.legend, text)
	}
	return sign
}

// conflicts reports whether an entry is not in the leader's log, and so will be replaced. An entry of the
// leader's own term behind the end of its log was only written after it answered.
func (g *logGrid) conflicts(m *memberLog, index, term uint64) bool {
	if index <= m.Commit {
		return false
	}
	if other := g.leader.termAt(index); other != 0 {
		return other != term
	}
	return g.leader.Role == client.RoleLeader && index > g.leader.Last && term < g.leader.Term
}
