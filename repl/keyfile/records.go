package keyfile

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"strconv"
	"strings"

	"kv/internal/words"
)

// A record is a JSON object with a key and its value. These programs write them:
//
//	kv list -o json      {"key":"a","value":"1","revision":2}; bytes that are not UTF-8 are {"base64":"…"}
//	consul kv export     {"key":"a","flags":0,"value":"MQ=="}
//	etcdctl get -w json  {"key":"YQ==","mod_revision":2,"value":"MQ=="}, in the list "kvs"

// metadata are the names that these programs add to a record, and that no import could keep.
var metadata = map[string]bool{
	"revision": true, "create_revision": true, "mod_revision": true, "version": true, "lease_id": true,
	"modified_at": true, "modified_by": true, "createindex": true, "modifyindex": true, "lockindex": true,
}

// decoders read the names key_base64, value_hex and so on, which releases of kv have printed.
var decoders = map[string]func(string) ([]byte, error){"base64": base64.StdEncoding.DecodeString, "hex": hex.DecodeString}

const recordForm = `{"key": …, "value": …}`

// records reads the records of kv or Consul up to the end of the file.
func (j *jsonReader) records() error {
	values := newValueDecoder(j.source, j.dec.PeekKind() == '[')
	err := j.series(func() error {
		r, err := j.record()
		if err != nil {
			return err
		}
		if r.value.kind == 'n' && r.isListed {
			return errorAt(r.line, "key %.100q has no value, as in the output of `list -keys-only`", r.key.data)
		}
		if r.value.kind == 0 {
			return errorAt(r.line, "key %.100q has no value; expected %s; %s", r.key.data, recordForm, keyFieldAdvice)
		}
		return values.add(r)
	})
	if err != nil {
		return err
	}
	return values.end()
}

// series calls element for each value up to the end of the file, or for its elements if it is a list.
func (j *jsonReader) series(element func() error) error {
	for {
		var err error
		if j.dec.PeekKind() == '[' {
			err = j.list(element)
		} else {
			err = element()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// list calls element for each element of the list that comes next.
func (j *jsonReader) list(element func() error) error {
	_, err := j.dec.ReadToken()
	for err == nil && j.more() {
		err = element()
	}
	if err == nil {
		_, err = j.dec.ReadToken()
	}
	return err
}

// field is the key or the value of a record.
type field struct {
	kind jsontext.Kind // 0 if the record has none
	data []byte
}

type record struct {
	line       int
	key, value field
	hasFlags   bool
	isListed   bool     // it has a revision, as in the output of kv
	others     []string // the first names that are not known, in quotes
	expires    error    // of checkLifetime
}

func fromBase64(f field) ([]byte, error) {
	switch f.kind {
	case 0, 'n':
		return nil, nil
	case '"':
		return base64.StdEncoding.AppendDecode(nil, f.data)
	}
	return nil, errors.New("not a string")
}

// record reads a record that has a key.
func (j *jsonReader) record() (r record, err error) {
	open, err := j.dec.ReadToken()
	if err != nil {
		return r, err
	}
	if r.line = j.line(); open.Kind() != '{' {
		return r, errorAt(r.line, "expected %s", recordForm)
	}
	for err == nil && j.more() {
		err = j.member(&r)
	}
	if err == nil {
		_, err = j.dec.ReadToken()
	}
	if err == nil && (r.key.kind == 0 || r.key.kind == 'n') {
		err = errorAt(r.line, "the object has no key; expected %s; %s", recordForm, keyFieldAdvice)
	}
	if err == nil && len(r.others) > 0 {
		j.note("Only keys and values are imported, not %.200s in line %d.", words.List(r.others), r.line)
	}
	return r, cmp.Or(err, r.expires)
}

// member reads a name and its value into a record.
func (j *jsonReader) member(r *record) error {
	written, err := j.text()
	if err != nil {
		return err
	}
	raw, err := j.dec.ReadValue()
	if err != nil {
		return err
	}
	name := strings.ToLower(written)
	switch base, encoding, _ := strings.Cut(name, "_"); {
	case (base == "key" || base == "value") && (encoding == "" || decoders[encoding] != nil):
		to := &r.key
		if base == "value" {
			to = &r.value
		}
		if to.kind != 0 {
			return errorAt(r.line, "duplicate name %q", written)
		}
		if *to, err = fieldOf(raw); err == nil && encoding != "" {
			to.data, err = decoders[encoding](string(to.data))
		}
	case name == "flags":
		if raw.Kind() != '0' {
			return errorAt(r.line, `"flags" is not a number as in Consul, so the value may be base64 or text`)
		}
		r.hasFlags = true
		if string(raw) != "0" {
			j.note("Flags, as in line %d, are left out.", r.line)
		}
	case name == "revision" || name == "mod_revision":
		r.isListed = true
	case !metadata[name] && isLifetime(name):
		r.expires = cmp.Or(r.expires, j.checkLifetime(r.line, written, strings.Trim(string(raw), `"`)))
	case !metadata[name] && len(r.others) < mostNamed:
		r.others = append(r.others, strconv.Quote(written))
	}
	if err != nil {
		return errorAt(r.line, "the %s is not valid: %s", written, strings.TrimPrefix(err.Error(), "encoding/hex: "))
	}
	return nil
}

// fieldOf returns the text of a string, the bytes of {"base64": …}, and any other JSON as it is written.
func fieldOf(raw jsontext.Value) (f field, err error) {
	switch f.kind = raw.Kind(); {
	case f.kind == '"':
		f.data, err = jsontext.AppendUnquote(nil, raw)
	case f.kind == '{' && isBase64(memberKinds(raw)):
		var binary struct{ Base64 string }       // for []byte, the error of Unmarshal would name types of Go
		if json.Unmarshal(raw, &binary) != nil { // as for {"Base64": 1, "base64": ""}
			return f, errors.New(`duplicate name "base64"`)
		}
		f.data, err = base64.StdEncoding.DecodeString(binary.Base64)
	default:
		f.data = bytes.Clone(raw)
	}
	return f, err
}

func isBase64(names map[string]jsontext.Kind) bool { return len(names) == 1 && names["base64"] == '"' }

// isEtcd reports whether an object with these members is the output of etcdctl get -w json.
func isEtcd(names map[string]jsontext.Kind, head []byte) bool {
	for name := range names {
		if name != "header" && name != "kvs" && name != "count" && name != "more" {
			return false
		}
	}
	return names["kvs"] == '[' && (names["header"] == '{' || bytes.Contains(head, []byte(`"mod_revision"`))) ||
		names["header"] == '{' && bytes.Contains(head, []byte(`"raft_term"`)) // it found no keys
}

// etcd reads the output of etcdctl get -w json.
func (j *jsonReader) etcd() error {
	keys, values := 0, 0
	element := func() error {
		r, err := j.record()
		if err != nil {
			return err
		}
		key, badKey := fromBase64(r.key)
		value, badValue := fromBase64(r.value) // an empty one is left out
		if badKey != nil || badValue != nil {
			return errorAt(r.line, "the file looks like the output of etcdctl, but a key or value is not base64")
		}
		keys, values = keys+1, values+min(1, len(value))
		return j.emit(r.line, string(key), value)
	}
	err := j.list(func() error { // an object is a list of names and values
		name, err := j.text()
		if err != nil {
			return err
		}
		if strings.EqualFold(name, "kvs") && j.dec.PeekKind() == '[' {
			return j.list(element)
		}
		raw, err := j.dec.ReadValue()
		if name == "more" && string(raw) == "true" {
			if j.Whole {
				return ErrPartial
			}
			j.note("etcd has more keys than the file, which was written with --limit.")
		}
		return err
	})
	if err == nil && keys > 1 && values == 0 {
		return errorAt(j.firstLine(), "no key has a value, as in the output of etcdctl get --keys-only")
	}
	return err
}
