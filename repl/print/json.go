package print

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"

	"kv/client"
)

// json prints an answer as one object or array. An answer without an end gets an object for each element.
func (p *Printer) json(v any, e encoder) error {
	if !IsList(v) || IsEndless(v) {
		return p.jsonLines(v, e)
	}
	before := "[\n"
	err := each(v, func(v any) error { // one element at a time: a list may be large
		if _, err := io.WriteString(p.Out, before); err != nil {
			return err
		}
		before = ",\n"
		return p.object(v, e, "")
	})
	var verdict *VerdictError
	if err != nil && !errors.As(err, &verdict) {
		return err // without the closing bracket, so that a part is not taken for the whole
	}
	end := "\n]\n"
	if before == "[\n" {
		end = "[]\n"
	}
	_, failed := io.WriteString(p.Out, end)
	return errors.Join(err, failed)
}

// jsonLines prints an object for each element of an answer.
func (p *Printer) jsonLines(v any, e encoder) error {
	return each(v, func(v any) error { return p.object(e.row(v, nil), e, "\n") })
}

func (p *Printer) object(v any, e encoder, end string) error {
	text, err := e.append(p.scratch, v)
	if err != nil {
		return err
	}
	if p.Terminal {
		text = escapeJSON(text)
	}
	_, err = p.Out.Write(append(text, end...))
	return err
}

// encoder writes the answer of one command as JSON.
type encoder struct {
	took time.Duration // of the command; 0 if it is not known
}

// row returns an element of an answer as fields. One that is no record has a single field. The fields may
// overwrite room, which is nil or an earlier row.
func (e encoder) row(v any, room []field) []field {
	if isRecord(v) {
		return fieldsOf(v, Duration(e.took), room)
	}
	if v != nil && reflect.TypeOf(v).Kind() == reflect.String {
		return []field{{name: "text", value: Bytes(reflect.ValueOf(v).String())}}
	}
	return []field{{name: "value", value: v}}
}

// append appends a value as JSON. Package json does that, except where it does not know the tags.
func (e encoder) append(b []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case []field:
		return e.appendObject(b, v)
	case uint64:
		return strconv.AppendUint(b, v, 10), nil
	case time.Time:
		return append(v.AppendFormat(append(b, '"'), time.RFC3339Nano), '"'), nil
	case string: // as in package json, a byte that is not UTF-8 becomes U+FFFD
		return e.append(b, Bytes(string([]rune(v))))
	case Bytes:
		if utf8.Valid(v) && !bytes.Contains(v, []byte("\u2028")) && !bytes.Contains(v, []byte("\u2029")) {
			return jsontext.AppendQuote(b, v) // which would not escape these two
		}
		text, err := v.MarshalJSON()
		return append(b, text...), err
	}
	switch rv := reflect.ValueOf(v); {
	case v == nil || isOrdinary(rv.Type()):
	case rv.Kind() == reflect.Pointer && !rv.IsNil():
		return e.append(b, rv.Elem().Interface())
	case isRecord(v):
		return e.appendObject(b, e.row(v, nil))
	case rv.Kind() == reflect.Slice && isList(rv) && !rv.IsNil() && !encodesItself(v):
		return e.appendArray(b, rv)
	}
	text, err := marshal(v)
	return append(b, text...), err
}

func (e encoder) appendObject(b []byte, fields []field) (_ []byte, err error) {
	b = append(b, '{')
	opening := `"`
	for _, f := range fields {
		if f.absent && !f.null {
			continue
		}
		b = append(append(append(b, opening...), f.name...), `":`...) // the name is from a tag
		opening = `,"`
		if f.absent {
			b = append(b, "null"...)
		} else if b, err = e.append(b, f.value); err != nil {
			return nil, err
		}
		if id, ok := f.value.(client.LeaseID); ok && id != 0 { // JavaScript rounds the numbers that etcd chooses
			b = fmt.Appendf(b, `,"%s_id":"%d"`, f.name, id)
		}
	}
	return append(b, '}'), nil
}

func (e encoder) appendArray(b []byte, elements reflect.Value) (_ []byte, err error) {
	b = append(b, '[')
	for i := range elements.Len() {
		if i > 0 {
			b = append(b, ',')
		}
		if b, err = e.append(b, elements.Index(i).Interface()); err != nil {
			return nil, err
		}
	}
	return append(b, ']'), nil
}
