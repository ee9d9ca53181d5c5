package print

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/fatih/color"
	"github.com/mattn/go-runewidth"
)

const (
	// measured is how many rows of a list decide the widths of its columns. The rows after them are printed
	// as they come.
	measured = 100
	// narrowest is the least width of a column that is cut.
	narrowest = 8
	// besideKey is the width that a column keeps before a key gets a line of its own.
	besideKey = 12
	// widest is the greatest width of a column where the lines have no limit. Wider cells shift the others of
	// their row.
	widest = 80
)

// Dim makes a text less prominent.
var Dim = color.New(color.Faint).SprintFunc()

// table prints an answer for a person.
func (p *Printer) table(v any, took time.Duration) error {
	switch v := v.(type) {
	case viewer:
		return p.table(v.View(), took)
	case Drawer:
		return p.Line(strings.TrimSuffix(v.Draw(p.Width()), "\n"))
	case Texter:
		text := v.Text()
		if took > 0 {
			text += "  " + Dim(Duration(took))
		}
		return p.Line(text)
	case string:
		return p.Line(Visible(v))
	}
	rv := reflect.ValueOf(v)
	switch {
	case isList(rv):
		return p.rows(rv)
	case rv.Kind() == reflect.Struct:
		columns := columns(rv.Type())
		return p.fields(columns, cells(columns, rv))
	default:
		return p.Line(fmt.Sprint(v))
	}
}

// column is a field of a struct that is shown.
type column struct {
	name     string
	index    []int
	optional bool // left out if no row has a value; zero is none
}

// columns returns the fields of a struct that tables show; see the tag head.
func columns(t reflect.Type) []column {
	var all []column
	var hidden []int // the index of the last field that was hidden; the fields that it embeds follow it
	for _, f := range reflect.VisibleFields(t) {
		name, option, _ := strings.Cut(f.Tag.Get("head"), ",")
		switch {
		case hidden != nil && len(f.Index) > len(hidden) && slices.Equal(f.Index[:len(hidden)], hidden):
		case name == "-":
			hidden = f.Index
		case !f.Anonymous && f.IsExported():
			if name == strings.ToLower(name) {
				name = strings.ToUpper(cmp.Or(name, f.Name))
			}
			all = append(all, column{name, f.Index, option == "omitempty"})
		}
	}
	return all
}

// cells returns the fields of a struct as a person sees them, "" for those without a value.
func cells(columns []column, row reflect.Value) []string {
	all := make([]string, len(columns))
	for i, c := range columns {
		if v := row.FieldByIndex(c.index); !c.optional || !v.IsZero() {
			all[i] = cell(v)
		}
	}
	return all
}

// fields prints a struct, one field a line. Fields without a value are left out.
func (p *Printer) fields(columns []column, cells []string) error {
	width := 0
	for _, c := range columns {
		width = max(width, len(c.name))
	}
	for i, text := range cells {
		if text == "" {
			continue
		}
		name := columns[i].name
		if name == strings.ToUpper(name) {
			name = strings.ToLower(name)
		}
		if err := p.Line(Dim(Pad(name, width)) + "  " + text); err != nil {
			return err
		}
	}
	return nil
}

// rows prints a list as a table, or line by line if its elements are texts.
func (p *Printer) rows(v reflect.Value) error {
	element := elementOf(v)
	if element.Kind() != reflect.Struct || element.Implements(reflect.TypeFor[Texter]()) || element.Implements(reflect.TypeFor[Drawer]()) {
		return each(v, func(v reflect.Value) error { return p.table(v.Interface(), 0) })
	}
	g := grid{printer: p, columns: columns(element), key: -1}
	err := each(v, g.add)
	if err != nil && len(g.rows) == 0 {
		return err
	}
	return errors.Join(g.flush(), err)
}

// grid prints rows under their titles once it has seen enough of them to know the widths. Cells that are too wide
// are cut, except for keys, which may differ anywhere: the other cells of a long key follow in the next line.
type grid struct {
	printer *Printer
	columns []column
	rows    [][]string // that wait
	widths  []int      // nil until they are known; 0 for a column that is left out
	key     int        // the column that is never cut; -1 for none
	narrow  bool       // the terminal is too narrow: a row is printed as lines
}

func (g *grid) add(v reflect.Value) error {
	g.rows = append(g.rows, cells(g.columns, v))
	if g.widths == nil && len(g.rows) < measured {
		return nil
	}
	return g.flush()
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

// begin puts the titles before the first rows, and fits the columns to the terminal.
func (g *grid) begin() {
	titles := make([]string, len(g.columns))
	g.widths = make([]int, len(g.columns))
	for i, c := range g.columns {
		titles[i] = Dim(c.name)
		for _, row := range g.rows {
			g.widths[i] = max(g.widths[i], Width(row[i]))
		}
		differs := func(row []string) bool { return row[i] != g.rows[0][i] }
		if c.name == "KEY" && (len(g.rows) == 1 || slices.ContainsFunc(g.rows, differs)) { // not in the history of one key
			g.key = i
		}
		if g.widths[i] > 0 || !c.optional {
			g.widths[i] = max(g.widths[i], len(c.name))
		}
	}
	if g.narrow = !g.fit(g.printer.Width()); !g.narrow {
		g.rows = slices.Insert(g.rows, 0, titles)
	}
}

// fit narrows the widest columns until a row has at most width columns; 0 sets no limit. It reports whether that
// was possible.
func (g *grid) fit(width int) bool {
	for i, w := range g.widths {
		g.widths[i] = min(w, cmp.Or(width, widest))
	}
	if width > 0 && g.key >= 0 {
		g.fitKeys(width)
	}
	for width > 0 && g.total() > width {
		others := slices.Clone(g.widths)
		if g.key >= 0 {
			others[g.key] = 0
		}
		i := slices.Index(others, slices.Max(others))
		if others[i] <= narrowest {
			return false
		}
		g.widths[i]--
	}
	return true
}

// fitKeys makes the column of keys as wide as the widest one that leaves room for the other columns.
func (g *grid) fitKeys(width int) {
	for i, w := range g.widths {
		if i != g.key && w > 0 {
			width -= min(w, besideKey) + 2
		}
	}
	g.widths[g.key] = len(g.columns[g.key].name)
	for _, row := range g.rows {
		if w := Width(row[g.key]); w <= width {
			g.widths[g.key] = max(g.widths[g.key], w)
		}
	}
}

// total is the width of a row.
func (g *grid) total() int {
	sum := -2
	for _, w := range g.widths {
		if w > 0 {
			sum += w + 2
		}
	}
	return sum
}

func (g *grid) print(row []string) error {
	if g.narrow {
		return errors.Join(g.printer.fields(g.columns, row), g.printer.Line(""))
	}
	var b strings.Builder
	for i, text := range row {
		if g.widths[i] == 0 {
			continue
		}
		switch {
		case Width(text) <= g.widths[i] || g.printer.Width() == 0:
		case i != g.key:
			text = runewidth.Truncate(Uncolored(text), g.widths[i], "…")
		case !slices.ContainsFunc(row[i+1:], func(cell string) bool { return cell != "" }):
			return g.printer.Line(b.String() + text)
		default:
			b.WriteString(text + "\n" + Pad("", Width(b.String())+g.widths[i]+2))
			continue
		}
		b.WriteString(Pad(cmp.Or(text, empty), g.widths[i]) + "  ")
	}
	return g.printer.Line(strings.TrimRight(b.String(), " "))
}
