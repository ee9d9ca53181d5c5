package server

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// This file reads and edits encoded messages for deprecated.go.

// oldField is a field of an old message.
type oldField struct {
	typ protowire.Type
	now protowire.Number
}

const (
	varint    = protowire.VarintType
	delimited = protowire.BytesType
)

// oldMessage has the fields of an old message by their numbers.
type oldMessage map[protowire.Number]encodedField

// parseOld reports false if data is not a message with these fields, each at most once.
func parseOld(data []byte, fields map[protowire.Number]oldField) (oldMessage, bool) {
	m, size := make(oldMessage), 0
	for f := range fieldsOf(data) {
		if old, known := fields[f.num]; !known || old.typ != f.typ || m.has(f.num) {
			return nil, false
		}
		m[f.num], size = f, size+len(f.whole)
	}
	return m, size == len(data)
}

func (m oldMessage) has(num protowire.Number) bool { return m[num].whole != nil }

// renumber encodes the message with the current numbers, and without the fields that have none.
func (m oldMessage) renumber(fields map[protowire.Number]oldField) (data []byte) {
	for num, f := range m {
		if now := fields[num].now; now != 0 {
			data = append(protowire.AppendTag(data, now, f.typ), f.value...)
		}
	}
	return data
}

// encodedField is a field of an encoded message.
type encodedField struct {
	num          protowire.Number
	typ          protowire.Type
	whole, value []byte // with and without the tag
}

// body returns the content of a length-delimited field, nil for another.
func (f encodedField) body() (body []byte) {
	if f.typ == delimited {
		body, _ = protowire.ConsumeBytes(f.value)
	}
	return body
}

// number returns the value of a varint, 0 for another field.
func (f encodedField) number() (n uint64) {
	if f.typ == varint {
		n, _ = protowire.ConsumeVarint(f.value)
	}
	return n
}

// fieldsOf yields the fields of a message up to the first malformed one.
func fieldsOf(data []byte) iter.Seq[encodedField] {
	return func(yield func(encodedField) bool) {
		for rest := data; len(rest) > 0; {
			num, typ, n := protowire.ConsumeField(rest)
			_, _, tag := protowire.ConsumeTag(rest)
			if n < 0 || !yield(encodedField{num, typ, rest[:n], rest[tag:n]}) {
				return
			}
			rest = rest[n:]
		}
	}
}

// edit returns a message in which change has replaced each nested message with a number. What is malformed stays.
func edit(data []byte, num protowire.Number, change func([]byte) []byte) []byte {
	edited, size := make([]byte, 0, len(data)), 0
	for f := range fieldsOf(data) {
		if size += len(f.whole); f.num == num && f.typ == delimited {
			edited = protowire.AppendBytes(protowire.AppendTag(edited, num, delimited), change(f.body()))
		} else {
			edited = append(edited, f.whole...)
		}
	}
	return append(edited, data[size:]...)
}
