package print

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// deprecated is an answer that has the fields of release e01555d besides its own, in JSON and CSV.
type deprecated interface {
	// DeprecatedFields returns the fields of that release in their order, separated by spaces:
	//
	//	NAME        the answer's own field, else the entry of values, else null
	//	NAME?       the same, but an entry of values that is zero is null
	//	NAME=OTHER  the answer's field OTHER
	//
	// took_ms is the time that the command took. The method must work on a zero answer. An answer that contains
	// others with the method needs it, too.
	DeprecatedFields() (names string, values map[string]any)
}

// hasDeprecated reports whether values of a type, or its elements, have deprecated fields.
func hasDeprecated(t reflect.Type) bool {
	if t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t.Implements(reflect.TypeFor[deprecated]())
}

// withDeprecated adds the deprecated fields of an answer after its own.
func (e encoder) withDeprecated(answer any, fields []field) []field {
	d, ok := answer.(deprecated)
	if !ok {
		return fields
	}
	names, values := d.DeprecatedFields()
	find := func(name string) int { return slices.IndexFunc(fields, func(f field) bool { return f.name == name }) }
	column := 0
	for word := range strings.FieldsSeq(names) {
		word, nullable := strings.CutSuffix(word, "?")
		name, other, _ := strings.Cut(word, "=")
		value, given := values[name]
		f := field{value: value, absent: value == nil || nullable && reflect.ValueOf(value).IsZero()}
		if i := find(cmp.Or(other, name)); i >= 0 && !(fields[i].absent && given) {
			f = fields[i]
		} else if name == "took_ms" && !given {
			f = field{value: Duration(e.took), absent: e.took == 0}
		}
		column++
		f.name, f.rank, f.null = name, column, true
		if i := find(name); i >= 0 {
			fields[i] = f
		} else {
			fields = append(fields, f)
		}
	}
	return fields
}
