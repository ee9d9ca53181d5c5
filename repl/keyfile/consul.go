package keyfile

import (
	"bytes"
	"errors"
	"unicode"
	"unicode/utf8"
)

// Consul writes values in base64, which the values cannot tell: 8080 is base64, too. So the values of a whole file are
// decoded if its format is Consul or any record has "flags", and none if it is ConsulPlain. If the values speak against
// what "flags" suggests, the user must name the format.

// maxHeld bounds the memory of the records that wait for one with "flags".
const maxHeld = 1 << 20

// valueDecoder emits records once it knows whether their values are base64.
type valueDecoder struct {
	*source
	isBase64  bool
	held      []record
	heldBytes int  // above maxHeld, the records are emitted as they are
	likely    bool // the file is a list, and all its values are text in base64
	// These count the values that are text in base64, and those that are plain words but no text in base64.
	texts, words int
}

func newValueDecoder(s *source, isList bool) *valueDecoder {
	return &valueDecoder{source: s, isBase64: s.Format == Consul, likely: isList && s.Format == ""}
}

// add takes the next record.
func (v *valueDecoder) add(r record) error {
	if r.hasFlags && !v.isBase64 && v.Format != ConsulPlain {
		if v.heldBytes > maxHeld {
			return errorAt(r.line, `the record has "flags" like one of Consul, but those above it have none; -format consul decodes all values`)
		}
		v.isBase64 = true
	}
	v.likely = v.likely && !r.isListed && isTextInBase64(r.value)
	const recordBytes = 100
	v.held, v.heldBytes = append(v.held, r), v.heldBytes+recordBytes+len(r.key.data)+len(r.value.data)
	if v.isBase64 || v.heldBytes > maxHeld {
		return v.flush()
	}
	return nil
}

// end follows the last record.
func (v *valueDecoder) end() error {
	if err := v.flush(); err != nil {
		return err
	}
	switch {
	case !v.isBase64 && v.likely && v.texts > 0:
		err := errors.New("all values look like base64, as in an export of Consul; " +
			"give -format consul to decode them, or -format json to take them as they are")
		return askFor(err, "-format consul", "-format json")
	case v.isBase64 && v.Format != Consul && v.words > 0 && v.words >= v.texts:
		err := errors.New(`the file has "flags" like an export of Consul, but plain words in place of base64; ` +
			"give -format consul-plain to take the values as they are, or -format consul to decode them")
		return askFor(err, "-format consul-plain", "-format consul")
	}
	return nil
}

func (v *valueDecoder) flush() (err error) {
	for _, r := range v.held {
		value := r.value.data
		switch {
		case v.isBase64:
			value, err = fromBase64(r.value)
			v.count(r.value.data, value)
		case v.Format == ConsulPlain && r.value.kind == 'n':
			value = nil
		case v.likely && r.value.kind == '"' && len(value) > 0:
			v.texts++
		}
		switch {
		case err != nil && v.Format == Consul:
			return errorAt(r.line, "the value is not base64, as it would be in an export of Consul")
		case err != nil:
			err = errorAt(r.line, `the file has "flags" like an export of Consul, but this value is not base64; `+
				"-format consul-plain takes all values as they are")
			return askFor(err, "-format consul-plain")
		}
		if err := v.emit(r.line, string(r.key.data), value); err != nil {
			return err
		}
	}
	clear(v.held)
	v.held = v.held[:0]
	return nil
}

// count counts a value that was decoded.
func (v *valueDecoder) count(written, decoded []byte) {
	switch {
	case len(decoded) == 0:
	case isText(decoded):
		v.texts++
	case !bytes.ContainsAny(written, "+="):
		v.words++
	}
}

func isTextInBase64(f field) bool {
	text, err := fromBase64(f)
	return err == nil && isText(text)
}

func isText(data []byte) bool {
	isBinary := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	return utf8.Valid(data) && !bytes.ContainsFunc(data, isBinary)
}
