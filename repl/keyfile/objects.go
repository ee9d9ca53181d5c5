package keyfile

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// With Options.KeyField, each object of a list and each row of a table is one value: JSON without white space, with all
// fields in the order of the file.

const keyFieldAdvice = "-key-field NAME stores each object as JSON under the value of that field"

// emitObject emits an object under the value of its key field.
func (s *source) emitObject(line int, object jsontext.Value) error {
	if object.Kind() != '{' {
		return errorAt(line, "expected an object with the field %q", s.KeyField)
	}
	var names []string
	advice := ""
	dec := jsontext.NewDecoder(bytes.NewBuffer(object))
	_, _ = dec.ReadToken() // the object is valid
	for dec.PeekKind() == '"' {
		token, _ := dec.ReadToken()
		name := token.String()
		if name == s.KeyField {
			return s.emitUnder(line, dec, object)
		}
		if dec.PeekKind() == '[' {
			advice = "; if the objects are in one of its lists, import only that list"
		}
		names = append(names, name)
		_ = dec.SkipValue()
	}
	if len(names) == 0 {
		return errorAt(line, "the object has no field %q", s.KeyField)
	}
	return errorAt(line, "the object has no field %q, only %s%s", s.KeyField, some(names), advice)
}

// emitUnder emits an object under the key that dec reads next.
func (s *source) emitUnder(line int, dec *jsontext.Decoder, object []byte) error {
	key, err := dec.ReadToken()
	switch {
	case err != nil:
		return err
	case key.Kind() != '"' && key.Kind() != '0':
		return errorAt(line, "the field %q is neither a string nor a number, so it cannot be a key", s.KeyField)
	case strings.TrimSpace(key.String()) == "":
		return errorAt(line, "the field %q is empty, so it cannot be a key", s.KeyField)
	}
	return s.emit(line, key.String(), object)
}

func readJSONObjects(s *source) error {
	j := newJSONReader(s)
	return j.explain(j.series(func() error {
		raw, err := j.dec.ReadValue()
		if err != nil {
			return err
		}
		line, object := j.lines.at(j.dec.InputOffset()-int64(len(raw))), raw.Clone()
		if err := object.Compact(); err != nil { // which changes no string or number
			return err
		}
		return s.emitObject(line, object)
	}))
}

func readCSVObjects(s *source) error {
	h, found := findHeader(s.head, s.KeyField)
	switch {
	case len(bytes.TrimSpace(s.head)) == 0:
		return errors.New("the file is empty")
	case !found:
		return errorAt(s.firstLine(), "no column is named %q; the first row has %s", s.KeyField, some(firstRow(s.head)))
	}
	named := map[string]bool{}
	for _, title := range h.titles {
		if named[title] && title != "" {
			return errorAt(h.line, "two columns are named %.100q", title)
		}
		named[title] = true
	}
	h.findListing()
	return h.rows(s, h.object)
}

// chooseField chooses the column with a name, in another letter case if there is none in the same.
func (h *header) chooseField(name string) bool {
	h.key, h.value = slices.Index(h.titles, name), len(h.titles)-1
	if h.key < 0 {
		h.key = slices.Index(h.names, strings.ToLower(name))
	}
	h.sure = len(h.titles) > 1
	return h.key >= 0
}

// object reads a row as an object of strings.
func (h *header) object(s *source, line int, cells []string) error {
	switch {
	case len(cells) < len(h.titles):
		return errorAt(line, "the row has %d of the %d cells of the header", len(cells), len(h.titles))
	case !allBlank(cells[len(h.titles):]):
		return h.errLongRow(line)
	case strings.TrimSpace(cells[h.key]) == "":
		return errorAt(line, "the cell in column %q is empty, so it cannot be a key", h.titles[h.key])
	case slices.Equal(cells[:len(h.titles)], h.titles):
		return errSecondHeader(line)
	case strings.TrimSpace(cells[h.key]) != cells[h.key]:
		return errPaddedKey(line, cells[h.key])
	}
	var object []byte
	for i, title := range h.titles {
		if title != "" {
			object = append(appendJSON(append(object, ','), []byte(title)), ':')
			object = appendJSON(object, []byte(cells[i]))
		} else if cells[i] != "" {
			s.note("Column %d has no name and is left out.", i+1)
		}
	}
	object[0] = '{'
	return s.emit(line, cells[h.key], append(object, '}'))
}

func readYAMLObjects(s *source) error {
	root, err := s.document()
	if err != nil || root == nil {
		return err
	}
	objects, y := []*yaml.Node{root}, &yamlReader{source: s}
	if root.Kind == yaml.SequenceNode {
		objects = root.Content
	}
	for _, n := range objects {
		object, err := y.appendAsJSON(nil, n, place{})
		if err == nil {
			err = s.emitObject(n.Line, object)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendAsJSON appends a node with all that is below it.
func (y *yamlReader) appendAsJSON(b []byte, n *yaml.Node, at place) ([]byte, error) {
	n, err := y.follow(n, &at)
	if err != nil {
		return nil, err
	}
	if n.Kind == yaml.ScalarNode {
		return appendScalarAsJSON(b, n)
	}
	pairs, err := y.pairs(n, at)
	if err != nil {
		return nil, err
	}
	brackets := emptyText(n.Kind == yaml.SequenceNode)
	b = append(b, brackets[0])
	for i, p := range pairs {
		if i > 0 {
			b = append(b, ',')
		}
		if n.Kind == yaml.MappingNode {
			if b, err = jsontext.AppendQuote(b, p.name); err != nil {
				return nil, errorAt(p.line, "JSON cannot hold a name that is not UTF-8")
			}
			b = append(b, ':')
		}
		if b, err = y.appendAsJSON(b, p.value, place{depth: at.depth + 1, alias: p.alias}); err != nil {
			return nil, err
		}
	}
	return append(b, brackets[1]), nil
}

// appendScalarAsJSON appends a null, a boolean, or a number that JSON writes in the same way. All else, such as 007, 0x1F,
// no or a date, becomes a string with the text of the file.
func appendScalarAsJSON(b []byte, n *yaml.Node) ([]byte, error) {
	text, err := scalarText(n)
	if err != nil {
		return nil, err
	}
	switch tag, literal := n.ShortTag(), jsontext.Value(text); {
	case tag == "!!binary":
		text = base64.StdEncoding.EncodeToString(literal)
	case tag == "!!null" && (n.Style == 0 || text == "" || text == "null"):
		return append(b, "null"...), nil
	case tag == "!!bool" && (strings.EqualFold(text, "true") || strings.EqualFold(text, "false")):
		return append(b, strings.ToLower(text)...), nil
	case (n.Style == 0 || tag == "!!int" || tag == "!!float") && literal.Kind() == '0' && literal.IsValid():
		return append(b, strings.TrimSpace(text)...), nil
	}
	return appendJSON(b, []byte(text)), nil
}
