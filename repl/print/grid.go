package print

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

// This file fits a table to the terminal without cutting a name, a number or a word. In this order, until it fits:
//
//  1. Values are cut, and phrases are broken between words.
//  2. Spare columns are left out, and a line below the table names them.
//  3. A word that is too wide for its column gets a line of its own. A long key always does.
//  4. There is no table: each row is printed as lines, one for each field.

const (
	// measured is how many rows of a list decide the widths of its columns. The rows after them are printed
	// as they come.
	measured = 100
	// gap is the number of blanks between two columns.
	gap = 2
	// leastData and leastPhrase are the widths to which columns of these kinds may shrink.
	leastData, leastPhrase = 12, 16
	// widest is the greatest width of a column where the lines have no limit. Wider cells shift the others of
	// their row.
	widest = 80
)

// grid prints rows under their titles once it has seen enough of them to know the widths.
type grid struct {
	printer *Printer
	columns []column
	rows    [][]string // that wait
	limit   int        // the width of the terminal; 0 for none
	widths  []int      // nil until they are known; 0 for a column that is not shown
	key     int        // the column of keys, which are never cut because they may differ anywhere; -1 for none
	leftOut []string   // for each column, how the line below the table names it; "" if it is not missing
	narrow  bool       // the terminal is too narrow: a row is printed as lines
}

func (g *grid) add(v any) error {
	g.rows = append(g.rows, cells(g.columns, reflect.ValueOf(v)))
	if g.widths == nil && len(g.rows) < measured {
		return nil
	}
	return g.flush()
}

// end prints the rows that wait, and says which columns are missing.
func (g *grid) end() error {
	if err := g.flush(); err != nil {
		return err
	}
	missing := slices.DeleteFunc(g.leftOut, func(name string) bool { return name == "" })
	if len(missing) == 0 {
		return nil
	}
	return g.printer.Line(Dim("Not shown: " + strings.Join(missing, ", ") + ". `-o json` shows all columns."))
}

// flush prints the rows that wait.
func (g *grid) flush() error {
	if g.widths == nil {
		if len(g.rows) == 0 {
			return g.printer.Line(Dim("(none)"))
		}
		g.begin()
	}
	rows := g.rows
	g.rows = nil
	for _, row := range rows {
		if err := g.print(row); err != nil {
			return err
		}
	}
	return nil
}

// begin fits the columns to the terminal, and puts the titles before the first rows.
func (g *grid) begin() {
	g.limit, g.widths = g.printer.Width(), make([]int, len(g.columns))
	g.leftOut = make([]string, len(g.columns))
	titles := make([]string, len(g.columns))
	for i, c := range g.columns {
		for _, row := range g.rows {
			g.widths[i] = max(g.widths[i], Width(row[i]))
		}
		if c.name == "KEY" && (len(g.rows) == 1 || !g.isUniform(i)) { // not in the history of one key
			g.key = i
		}
		if g.widths[i] > 0 || !c.optional {
			titles[i] = Dim(c.name)
			g.widths[i] = min(max(g.widths[i], len(c.name)), cmp.Or(g.limit, widest))
		}
	}
	g.narrow = g.limit > 0 && !g.fit(g.leastWidths(true)) && !g.fit(g.leastWidths(false))
	if !g.narrow {
		g.rows = slices.Insert(g.rows, 0, titles)
	}
}

// isUniform reports whether the rows that wait all have the same cell in a column.
func (g *grid) isUniform(column int) bool {
	return !slices.ContainsFunc(g.rows, func(row []string) bool { return row[column] != g.rows[0][column] })
}

// leastWidths returns the widths to which the columns may shrink. With wordsFit, a column of phrases stays as wide as
// its longest word. The last column need not, because its cell reads as well below the row. A spare column always
// stays that wide, or is left out.
func (g *grid) leastWidths(wordsFit bool) []int {
	least := slices.Clone(g.widths)
	for i, c := range g.columns {
		switch {
		case i == g.key:
			least[i] = len(c.name)
		case c.kind == data:
			least[i] = min(least[i], max(leastData, len(c.name)))
		case c.kind == phrase:
			need := max(leastPhrase, len(c.name))
			if c.spare > 0 || (wordsFit && i < len(g.columns)-1) {
				need = max(need, g.longestWord(i))
			}
			least[i] = min(least[i], need)
		}
	}
	return least
}

func (g *grid) longestWord(column int) (width int) {
	for _, row := range g.rows {
		width = max(width, longestWord(row[column]))
	}
	return width
}

func longestWord(text string) (width int) {
	for _, word := range wordsOf(text) {
		width = max(width, Width(strings.TrimLeft(word, " ")))
	}
	return width
}

// fit chooses the columns and their widths, none below its least. If that is impossible, it changes nothing of the
// grid and returns false.
func (g *grid) fit(least []int) bool {
	if !g.leaveOut(least) {
		return false
	}
	if g.key >= 0 { // as wide as the widest key that leaves room for the other columns
		room := g.limit - rowWidth(least) + least[g.key]
		for _, row := range g.rows {
			if w := Width(row[g.key]); w <= room {
				least[g.key] = max(least[g.key], w)
			}
		}
		g.widths[g.key] = least[g.key]
	}
	for rowWidth(g.widths) > g.limit { // the widest column that can shrink does
		most := -1
		for i, w := range g.widths {
			if w > least[i] && (most < 0 || w > g.widths[most]) {
				most = i
			}
		}
		g.widths[most]--
	}
	return true
}

// leaveOut sets the widths of the spare columns that have no room to 0, in least and in the grid. It returns false if
// even the other columns have no room.
func (g *grid) leaveOut(least []int) bool {
	wanted := slices.Clone(least)
	spare := g.spareColumns()
	for _, i := range spare {
		least[i] = 0
	}
	if rowWidth(least) > g.limit {
		return false
	}
	for _, i := range spare {
		if rowWidth(least)+gap+wanted[i] <= g.limit {
			least[i] = wanted[i]
		}
	}
	for i := range g.columns {
		if least[i] == 0 && g.widths[i] > 0 {
			g.widths[i], g.leftOut[i] = 0, g.mention(i)
		}
	}
	return true
}

// spareColumns returns the spare columns, with those that matter most first. A column whose cells differ matters more
// than one whose only value mention can tell.
func (g *grid) spareColumns() []int {
	var differing, uniform []int
	for i, c := range g.columns {
		switch {
		case c.spare == 0:
		case g.isUniform(i):
			uniform = append(uniform, i)
		default:
			differing = append(differing, i)
		}
	}
	byRank := func(a, b int) int { return cmp.Compare(g.columns[b].spare, g.columns[a].spare) }
	slices.SortStableFunc(differing, byRank)
	slices.SortStableFunc(uniform, byRank)
	return append(differing, uniform...)
}

// mention returns the title of a column that is left out, with its value if all rows have the same one.
func (g *grid) mention(column int) string {
	name, value := g.columns[column].name, Uncolored(g.rows[0][column])
	switch {
	case value == "" || len(g.rows) >= measured || !g.isUniform(column):
		return name
	case len(g.rows) > 1:
		value = "all" + nonBreaking + value
	}
	return fmt.Sprintf("%s%s(%s)", name, nonBreaking, value)
}

// rowWidth returns the width of a row with columns of these widths.
func rowWidth(widths []int) int {
	sum := -gap
	for _, w := range widths {
		if w > 0 {
			sum += w + gap
		}
	}
	return sum
}

func (g *grid) print(row []string) error {
	if g.narrow {
		return errors.Join(g.printer.fields(g.columns, row), g.printer.Line(""))
	}
	var lines []string
	top, at := 0, 0 // the line and the column at which the next cell begins
	for i, text := range row {
		width := g.widths[i]
		if width == 0 {
			g.miss(i, text)
			continue
		}
		if g.limit == 0 {
			width = max(width, Width(text))
		}
		switch parts := g.linesOf(i, cmp.Or(text, empty)); {
		case parts != nil:
			lines = put(lines, top, at, parts)
		case i == g.key || at+Width(text) <= g.limit: // it covers the next columns, so their cells follow below
			lines = put(lines, top, at, []string{text})
			if top = len(lines); !slices.ContainsFunc(row[i+1:], func(cell string) bool { return cell != "" }) {
				return g.printer.verbatim(strings.Join(lines, "\n"))
			}
		default:
			lines = put(lines, len(lines), 0, strings.Split(Wrap(Pad("", gap)+text, g.limit, gap), "\n"))
			top = len(lines)
		}
		at += width + gap
	}
	return g.printer.verbatim(strings.Join(lines, "\n"))
}

// miss notes a cell of a column that is not shown. That may also be a column without a value in the measured rows.
func (g *grid) miss(column int, text string) {
	if text != "" && g.limit > 0 && g.leftOut[column] == "" {
		g.leftOut[column] = g.columns[column].name
	}
}

// linesOf returns the lines of a cell within its column, or nil if it is too wide for the column.
func (g *grid) linesOf(column int, text string) []string {
	width, kind := g.widths[column], g.columns[column].kind
	switch {
	case g.limit == 0, Width(text) <= width:
		return []string{text}
	case column == g.key:
		return nil
	case kind == data:
		return []string{runewidth.Truncate(Uncolored(text), width, "…")}
	case kind == phrase && longestWord(text) <= width:
		return strings.Split(sentences(text, width), "\n")
	}
	return nil
}

// put writes the lines of a cell behind lines, from the line top and at a column.
func put(lines []string, top, at int, cell []string) []string {
	for i, text := range cell {
		for len(lines) <= top+i {
			lines = append(lines, "")
		}
		lines[top+i] = Pad(lines[top+i], at) + text
	}
	return lines
}
