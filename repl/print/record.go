package print

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// field is a part of an answer under its name in JSON and CSV.
type field struct {
	name   string
	value  any
	absent bool // JSON leaves it out; value still has its type
	column int  // its place among the deprecated fields, which are null if they are absent; 0 for none
}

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

// fieldsOf returns the fields of a record as package json names them; nil for other values.
func fieldsOf(v any) []field {
	if !isRecord(v) {
		return nil
	}
	rv := reflect.ValueOf(v)
	tags := tagsOf(rv.Type())
	fields := make([]field, len(tags))
	for i, t := range tags {
		value := rv.FieldByIndex(t.index)
		fields[i] = field{name: t.name, value: value.Interface(), absent: t.omitZero && value.IsZero() || t.omitEmpty && isEmpty(value)}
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

// tag is what the tag json says about a field of a struct.
type tag struct {
	name                string
	index               []int
	omitEmpty, omitZero bool
}

var knownTags sync.Map // []tag by reflect.Type

// tagsOf returns the tags of a struct and of those that it embeds. Of two with the same name, the outer one counts.
func tagsOf(t reflect.Type) []tag {
	if known, ok := knownTags.Load(t); ok {
		return known.([]tag)
	}
	all := appendTags(nil, t, nil)
	tags := slices.DeleteFunc(slices.Clone(all), func(inner tag) bool {
		return slices.ContainsFunc(all, func(outer tag) bool { return outer.name == inner.name && len(outer.index) < len(inner.index) })
	})
	knownTags.Store(t, tags)
	return tags
}

func appendTags(tags []tag, t reflect.Type, path []int) []tag {
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		index := slices.Concat(path, f.Index)
		switch {
		case name == "-":
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct:
			tags = appendTags(tags, f.Type, index)
		case f.IsExported():
			tags = append(tags, tag{cmp.Or(name, f.Name), index, strings.Contains(options, "omitempty"), strings.Contains(options, "omitzero")})
		}
	}
	return tags
}
