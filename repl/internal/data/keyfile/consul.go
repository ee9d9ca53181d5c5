package keyfile

import (
	"bytes"
	"unicode"
	"unicode/utf8"
)

// Consul writes values in base64, which the values cannot tell: 8080 is base64, too. So the values of a whole file are
// decoded if its format is Consul or any record has "flags", and else none.

// maxHeld bounds the memory of the records that wait for one with "flags".
const maxHeld = 1 << 20

// valueDecoder emits records once it knows whether their values are base64.
type valueDecoder struct {
	*source
	isBase64  bool
	held      []record
	heldBytes int  // above maxHeld, the records are emitted as they are
	likely    bool // the file is a list, and all its values are text in base64
	hasValue  bool // that is not empty
}

func newValueDecoder(s *source, isList bool) *valueDecoder {
	return &valueDecoder{source: s, isBase64: s.Format == Consul, likely: isList}
}

// add takes the next record.
func (v *valueDecoder) add(r record) error {
	if r.hasFlags && !v.isBase64 {
		if v.heldBytes > maxHeld {
			return errorAt(r.line, `the record has "flags" like one of Consul, but those above it have none; -format consul decodes all values`)
		}
		v.isBase64 = true
	}
	v.likely = v.likely && isTextInBase64(r.value)
	v.hasValue = v.hasValue || r.value.kind == '"' && len(r.value.data) > 0
	const recordBytes = 100
	v.held, v.heldBytes = append(v.held, r), v.heldBytes+recordBytes+len(r.key.data)+len(r.value.data)
	if v.isBase64 || v.heldBytes > maxHeld {
		return v.flush()
	}
	return nil
}

// end follows the last record.
func (v *valueDecoder) end() error {
	if !v.isBase64 && v.likely && v.hasValue {
		v.note("The values look like base64, and are taken as they are. If the file is from Consul, -format consul decodes them.")
	}
	return v.flush()
}

func (v *valueDecoder) flush() (err error) {
	for _, r := range v.held {
		value := r.value.data
		if v.isBase64 {
			value, err = fromBase64(r.value)
		}
		switch {
		case err != nil && v.Format == Consul:
			return errorAt(r.line, "the value is not base64, as it would be in an export of Consul")
		case err != nil:
			return errorAt(r.line, `the file has "flags" like an export of Consul, but this value is not base64`)
		}
		if err := v.emit(r.line, string(r.key.data), value); err != nil {
			return err
		}
	}
	clear(v.held)
	v.held = v.held[:0]
	return nil
}

func isTextInBase64(f field) bool {
	text, err := fromBase64(f)
	isBinary := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	return err == nil && utf8.Valid(text) && !bytes.ContainsFunc(text, isBinary)
}
