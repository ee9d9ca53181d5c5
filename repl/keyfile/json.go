package keyfile

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"kv/client/backup"
	"kv/internal/textfile"
)

// jsonReader reads JSON token by token, so a file of any size takes little memory. Unlike encoding/json, jsontext
// reports duplicate names and broken surrogates.
type jsonReader struct {
	*source
	lines *lines
	dec   *jsontext.Decoder
}

func newJSONReader(s *source) *jsonReader {
	l := s.newLines(1)
	return &jsonReader{s, l, jsontext.NewDecoder(l)}
}

// line returns the line of the last token.
func (j *jsonReader) line() int { return j.lines.at(j.dec.InputOffset()) }

// readJSON reads an object of settings, a list of records, or the output of etcdctl.
func readJSON(s *source) error {
	j, names := newJSONReader(s), memberKinds(s.head)
	var err error
	switch first := j.dec.PeekKind(); {
	case isRecordLine(s.head) && hasSecondLine(s.head), first == '[':
		return j.explain(j.records())
	case isRecordLine(s.head) && len(names) > 1:
		return errorAt(s.firstLine(), `the object may be one key with its value, or have the keys "key" and "value"; `+
			"give -format jsonl for the former, or put each name on a line of its own")
	case first == '{' && isEtcd(names, s.head):
		err = j.etcd()
	case first == '{':
		err = j.nested("", 0)
	default:
		if _, err = j.dec.ReadToken(); errors.Is(err, io.EOF) {
			return errors.New("the file is empty")
		}
		if err == nil {
			err = errorAt(j.line(), "expected an object or a list")
		}
	}
	if err != nil {
		return j.explain(err)
	}
	if _, err = j.dec.ReadToken(); err == nil {
		return errorAt(j.line(), "more follows the object; -format jsonl reads a series of %s, and %s", recordForm, keyFieldAdvice)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return j.explain(err)
}

func readJSONLines(s *source) error {
	j := newJSONReader(s)
	return j.explain(j.records())
}

// explain gives an error of the parser its line.
func (j *jsonReader) explain(err error) error {
	var wrong *jsontext.SyntacticError
	switch {
	case j.lines.err != nil:
		return j.lines.err
	case !errors.As(err, &wrong):
		return err
	}
	line := j.lines.at(wrong.ByteOffset)
	switch rest := bytes.TrimSpace(j.lines.pending.Bytes()); {
	case errors.Is(err, jsontext.ErrDuplicateName):
		return errorAt(line, "duplicate name %.100q", wrong.JSONPointer.LastToken())
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errorAt(line, "the file ends within an object, a list or a string")
	case bytes.HasPrefix(rest, []byte("/")), bytes.HasPrefix(rest, []byte("#")):
		return errorAt(line, "JSON has no comments")
	case bytes.HasPrefix(rest, []byte(",")) && strings.IndexAny(string(bytes.TrimSpace(rest[1:])), "]}") == 0:
		return errorAt(line, "JSON allows no comma after the last item")
	}
	return errorAt(line, "invalid JSON: %v", wrong.Err)
}

// nested reads an object or a list whose keys begin with path. The elements of a list are numbered from 0.
func (j *jsonReader) nested(path string, depth int) error {
	open, err := j.dec.ReadToken()
	if err != nil {
		return err
	}
	isList, n := open.Kind() == '[', 0
	if err := checkParent(j.line(), depth+1, len(path)); err != nil {
		return err
	}
	if isList {
		defer j.enterList(path)()
	}
	for ; j.more(); n++ {
		name := strconv.Itoa(n)
		if !isList {
			if name, err = j.text(); err != nil {
				return err
			}
		}
		if kind := j.dec.PeekKind(); kind == '{' || kind == '[' {
			err = j.nested(path+name+"/", depth+1)
		} else {
			err = j.scalar(path + name)
		}
		if err != nil {
			return err
		}
	}
	if _, err := j.dec.ReadToken(); err != nil || n > 0 || depth == 0 {
		return err
	}
	return j.emit(j.line(), path[:len(path)-1], emptyText(isList))
}

// emptyText is the value of a list or an object without elements.
func emptyText(isList bool) []byte {
	if isList {
		return []byte("[]")
	}
	return []byte("{}")
}

// more reports whether the open object or list has another element. After an error it has, and reading it fails.
func (j *jsonReader) more() bool {
	kind := j.dec.PeekKind()
	return kind != '}' && kind != ']'
}

// text reads a string, or any other token as it is written.
func (j *jsonReader) text() (string, error) {
	token, err := j.dec.ReadToken()
	if err != nil {
		return "", err
	}
	return token.String(), nil
}

func (j *jsonReader) scalar(key string) error {
	value, err := j.text()
	if err != nil {
		return err
	}
	return j.emit(j.line(), key, []byte(value))
}

// memberKinds returns the kinds of the members of the object at the beginning of a text, as far as the text goes. The
// names are in lower case.
func memberKinds(text []byte) map[string]jsontext.Kind {
	kinds := map[string]jsontext.Kind{}
	dec := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowInvalidUTF8(true))
	if open, err := dec.ReadToken(); err != nil || open.Kind() != '{' {
		return kinds
	}
	for {
		token, err := dec.ReadToken()
		if err != nil || token.Kind() != '"' {
			return kinds
		}
		name := strings.ToLower(token.String())
		if kinds[name] = dec.PeekKind(); dec.SkipValue() != nil {
			return kinds
		}
	}
}

// isRecordLine reports whether the first line of a file is an object with a key and a value.
func isRecordLine(head []byte) bool {
	line, _, ended := bytes.Cut(bytes.TrimLeft(head, " \t\r\n"), []byte("\n"))
	names := memberKinds(line)
	cut := !ended && len(head) == headBytes && len(names) == 1 // the first member fills the head
	has := func(name string) bool { return names[name]|names[name+"_base64"]|names[name+"_hex"] != 0 }
	return has("key") && (has("value") || cut)
}

func hasSecondLine(head []byte) bool {
	_, rest, _ := bytes.Cut(bytes.TrimSpace(head), []byte("\n"))
	return bytes.HasPrefix(bytes.TrimSpace(rest), []byte("{"))
}

// writeJSON writes one object with a line for each key. WriteNested writes a tree.
func writeJSON(w io.Writer, records Records) error {
	before := "{\n  "
	err := writeEach(w, records, func(b []byte, r backup.Record) []byte {
		b = append(appendJSON(append(b, before...), []byte(r.Key)), ": "...)
		before = ",\n  "
		return appendJSON(b, r.Value)
	})
	if err != nil {
		return err
	}
	end := "\n}\n"
	if before[0] == '{' {
		end = "{}\n"
	}
	_, err = io.WriteString(w, end)
	return err
}

func writeJSONLines(w io.Writer, records Records) error {
	return writeEach(w, records, func(b []byte, r backup.Record) []byte {
		b = appendJSON(append(b, `{"key":`...), []byte(r.Key))
		return append(appendJSON(append(b, `,"value":`...), r.Value), "}\n"...)
	})
}

// appendJSON appends bytes as `list -o json` prints them: a string or, if they are not UTF-8, {"base64": …}.
func appendJSON(b, data []byte) []byte {
	if !utf8.Valid(data) {
		return append(base64.StdEncoding.AppendEncode(append(b, `{"base64":"`...), data), `"}`...)
	}
	start, mark := len(b), []byte(textfile.ByteOrderMark)
	b, _ = jsontext.AppendQuote(b, data) // it fails only for invalid UTF-8
	if bytes.Contains(data, mark) {      // which Read takes in a key only as an escape
		b = append(b[:start], bytes.ReplaceAll(b[start:], mark, []byte(`\ufeff`))...)
	}
	return b
}
