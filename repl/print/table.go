package print

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fatih/color"
)

// Dim makes a text less prominent.
var Dim = color.New(color.Faint).SprintFunc()

// table prints an answer for a person.
func (p *Printer) table(v any, took time.Duration) error {
	switch v := v.(type) {
	case viewer:
		return p.table(v.View(), took)
	case Fitter:
		return p.table(v.Fit(p.Width()), took)
	case Drawer:
		return p.verbatim(strings.TrimSuffix(v.Draw(p.Width()), "\n"))
	case Texter:
		text := v.Text()
		if took > 0 {
			text += "  " + Dim(Duration(took))
		}
		if _, hasValues := v.(readyText); hasValues {
			last := strings.LastIndexByte(text, '\n') + 1
			return p.verbatim(text[:last] + sentences(text[last:], p.Width()))
		}
		return p.Line(text)
	case string: // it may be a value, or the output of another command
		return p.verbatim(Visible(v))
	}
	rv := reflect.ValueOf(v)
	switch {
	case isList(rv):
		return p.rows(rv)
	case rv.Kind() == reflect.Struct:
		columns := columns(rv.Type())
		return p.fields(columns, cells(columns, rv))
	default:
		return p.verbatim(fmt.Sprint(v))
	}
}

// column is a field of a struct that is shown.
type column struct {
	name     string
	index    []int
	optional bool // left out if no row has a value; zero is none
	spare    int  // see the tag spare; 0 for a column that is never left out
	kind     columnKind
}

// columnKind says what may happen to a cell that is too wide.
type columnKind int

const (
	whole  columnKind = iota // nothing: it is a number, a time or a state
	phrase                   // it is broken between words
	data                     // it is cut: it is a value
)

func kindOf(t reflect.Type) columnKind {
	switch {
	case t.Kind() == reflect.Pointer:
		return kindOf(t.Elem())
	case t == reflect.TypeFor[Bytes]():
		return data
	case t.Kind() == reflect.String, t.Kind() == reflect.Slice:
		return phrase
	}
	return whole
}

// knownColumns has the columns of each type, because it takes longer to find them than to print a row.
var knownColumns sync.Map // from reflect.Type to []column

// columns returns the fields of a struct that tables show; see the tag head. The result must not be changed.
func columns(t reflect.Type) []column {
	all, isKnown := knownColumns.Load(t)
	if !isKnown {
		all = slices.Clip(findColumns(t))
		knownColumns.Store(t, all)
	}
	return all.([]column)
}

func findColumns(t reflect.Type) []column {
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
			spare, _ := strconv.Atoi(f.Tag.Get("spare")) // 0 without the tag
			all = append(all, column{name, f.Index, option == "omitempty", spare, kindOf(f.Type)})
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
		line := Dim(name) + Pad("", width-Width(name)+gap) + text
		if columns[i].kind != data {
			line = Wrap(line, p.Width(), width+gap)
		}
		if err := p.verbatim(line); err != nil {
			return err
		}
	}
	return nil
}

// rows prints a list as a table, or line by line if its elements are texts.
func (p *Printer) rows(v reflect.Value) error {
	element := elementOf(v)
	if element.Kind() != reflect.Struct || element.Implements(reflect.TypeFor[Texter]()) || element.Implements(reflect.TypeFor[Drawer]()) {
		return each(v.Interface(), func(v any) error { return p.table(v, 0) })
	}
	g := grid{printer: p, columns: columns(element), key: -1}
	err := each(v.Interface(), g.add)
	if err != nil && len(g.rows) == 0 {
		return err
	}
	return errors.Join(g.end(), err)
}
