package print

import (
	"cmp"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"kv/client"
)

// field is a part of an answer under its name in JSON and CSV.
type field struct {
	name    string
	value   any
	rank    int  // of its column in CSV
	absent  bool // it has no value; value still has its type
	null    bool // if it is absent, JSON has null instead of leaving it out
	unknown bool // see Partial
}

// The ranks that are no numbers in a tag.
const (
	noColumn = -1 // CSV leaves the field out
	unranked = math.MaxInt - 1
	last     = math.MaxInt
)

// bytes returns the key or value in a field, and whether fields of its type hold one.
func (f field) bytes() (data Bytes, ok bool) {
	if p, ok := f.value.(*Bytes); ok {
		return *cmp.Or(p, new(Bytes)), true
	}
	data, ok = f.value.(Bytes)
	return data, ok
}

// isRecord reports whether a value is a struct that does not encode itself.
func isRecord(v any) bool {
	return v != nil && reflect.TypeOf(v).Kind() == reflect.Struct && !encodesItself(v)
}

func encodesItself(v any) bool {
	switch v.(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return true
	}
	return false
}

// Partial is an answer that may not know some of its fields. JSON leaves those out, because null would say "none".
// CSV keeps their columns, and has the word "unknown" there.
type Partial interface {
	IsUnknown(field string) bool
}

// fieldsOf returns the fields of a struct. took is the time that its command took, 0 if that is not known. The fields
// overwrite room, which may be nil.
func fieldsOf(v any, took Duration, room []field) []field {
	rv := reflect.ValueOf(v)
	tags := tagsOf(rv.Type())
	fields := slices.Grow(room[:0], len(tags))
	partial, _ := v.(Partial)
	for _, t := range tags {
		value, err := rv.FieldByIndexErr(t.index)
		if err != nil { // an embedded pointer is nil
			continue
		}
		if t.took {
			value = reflect.ValueOf(took)
		}
		f := field{name: t.name, value: value.Interface(), null: t.null, rank: t.rank}
		f.absent = (t.omitZero || t.null) && value.IsZero() || t.omitEmpty && isEmpty(value)
		if f.absent && partial != nil && partial.IsUnknown(t.name) {
			f.null, f.unknown = false, true
		}
		earlier := -1
		if t.optional {
			earlier = slices.IndexFunc(fields, func(f field) bool { return f.name == t.name })
		}
		if earlier >= 0 {
			fields[earlier] = f
		} else {
			fields = append(fields, f)
		}
	}
	return fields
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

// tag is what the tags json, print and csv say about a field of a struct.
type tag struct {
	name                string
	index               []int
	omitEmpty, omitZero bool
	null, took          bool
	rank                int
	optional            bool // it is reached through an embedded pointer
}

var knownTags sync.Map // []tag by reflect.Type

// tagsOf returns the tags of a struct and of those that it embeds. Of two with the same name, the outer one counts.
func tagsOf(t reflect.Type) []tag {
	if known, ok := knownTags.Load(t); ok {
		return known.([]tag)
	}
	all := appendTags(nil, t, tag{})
	tags := slices.DeleteFunc(slices.Clone(all), func(inner tag) bool {
		return !inner.optional && slices.ContainsFunc(all, func(outer tag) bool {
			return !outer.optional && outer.name == inner.name && len(outer.index) < len(inner.index)
		})
	})
	knownTags.Store(t, tags)
	return tags
}

// appendTags appends the tags of a struct, which is embedded as the field parent.
func appendTags(tags []tag, t reflect.Type, parent tag) []tag {
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		own := tag{name: cmp.Or(name, f.Name), index: slices.Concat(parent.index, f.Index), optional: parent.optional}
		rank, _ := strconv.Atoi(f.Tag.Get("csv")) // other packages put names there
		own.rank = cmp.Or(rank, unranked)
		if f.Tag.Get("csv") == "last" {
			own.rank = last
		}
		if parent.rank == noColumn || f.Tag.Get("csv") == "-" {
			own.rank = noColumn
		}
		embedded := f.Anonymous && name == ""
		switch {
		case name == "-":
		case embedded && f.Type.Kind() == reflect.Struct:
			tags = appendTags(tags, f.Type, own)
		case embedded && f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct && f.Tag.Get("head") == "-":
			own.optional = true
			tags = appendTags(tags, f.Type.Elem(), own)
		case f.IsExported():
			own.omitEmpty, own.omitZero = strings.Contains(options, "omitempty"), strings.Contains(options, "omitzero")
			own.took = f.Tag.Get("print") == "took"
			own.null = f.Tag.Get("print") == "null" || own.took
			tags = append(tags, own)
		}
	}
	return tags
}

var knownOrdinary sync.Map // bool by reflect.Type

// isOrdinary reports whether package json encodes the values of a type as their tags say.
func isOrdinary(t reflect.Type) bool {
	known, ok := knownOrdinary.Load(t)
	if !ok {
		known = !reachesOwnTag(t, make(map[reflect.Type]bool))
		knownOrdinary.Store(t, known)
	}
	return known.(bool)
}

// reachesOwnTag reports whether a type, or a part of it that was not seen yet, has a tag that package json ignores,
// or is a lease.
func reachesOwnTag(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Uint64:
		return t == reflect.TypeFor[client.LeaseID]()
	case reflect.Pointer, reflect.Slice:
		return reachesOwnTag(t.Elem(), seen)
	case reflect.Struct:
		return slices.ContainsFunc(tagsOf(t), func(f tag) bool {
			return f.null || f.optional || reachesOwnTag(t.FieldByIndex(f.index).Type, seen)
		})
	}
	return false
}
