package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2/unstable"
)

// Only the parser of go-toml is used. Its decoder, like those of other libraries, converts 1.10 and 0x1F, and tells no lines.

// tomlKind says what may be added to a name.
type tomlKind int

const (
	tomlNew      tomlKind = iota // nothing has defined it yet
	tomlParent                   // of a [header], which may get a header of its own
	tomlTable                    // with a [header]
	tomlDotted                   // a part of a dotted key
	tomlArray                    // of [[tables]]
	tomlComplete                 // a value
)

// tomlName is a table or a value.
type tomlName struct {
	kind        tomlKind
	isList      bool
	parent      *tomlName
	name        string
	pathBytes   int // of the names above the keys below it
	line, depth int
	names       map[string]*tomlName // an array has the numbers of its elements
}

type tomlReader struct {
	*source
	text         []byte
	offset, line int         // of the last name or value
	tables       []*tomlName // that have a header
}

func readTOML(s *source) error {
	text, err := s.whole("TOML")
	if err != nil {
		return err
	}
	t, root := &tomlReader{source: s, text: text, line: 1}, new(tomlName)
	var parser unstable.Parser
	parser.Reset(text)
	for table := root; parser.NextExpression(); {
		if n := parser.Expression(); n.Kind == unstable.KeyValue {
			err = t.keyValue(table, n)
		} else {
			table, err = t.header(root, n)
		}
		if err != nil {
			return err
		}
	}
	if err := parser.Error(); err != nil {
		return t.explain(&parser, err)
	}
	for _, table := range t.tables {
		if err := t.emitIfEmpty(table); err != nil {
			return err
		}
	}
	return nil
}

// explain gives an error of the parser its line.
func (t *tomlReader) explain(parser *unstable.Parser, err error) error {
	if wrong, ok := errors.AsType[*unstable.ParserError](err); ok {
		offset := len(t.text)
		if len(wrong.Highlight) > 0 {
			offset = int(parser.Range(wrong.Highlight).Offset)
		}
		if r, size := utf8.DecodeRune(t.text[offset:]); size > 1 { // the parser names only its first byte
			err = fmt.Errorf("unexpected character %#U; type a plain space or quote in its place, or put the text in quotes", r)
		}
		err = errorAt(1+bytes.Count(t.text[:offset], []byte("\n")), "invalid TOML: %v", err)
	}
	if t.guessed {
		return fmt.Errorf("%w; if the file is INI, which `import` does not read, %s", err, iniAdvice)
	}
	return err
}

// advance sets the line to that of a node. The parser tells no place of an array.
func (t *tomlReader) advance(n *unstable.Node) {
	if offset := int(n.Raw.Offset); offset > t.offset {
		t.offset, t.line = offset, t.line+bytes.Count(t.text[t.offset:offset], []byte("\n"))
	}
}

// child returns a name in a table or an array, and adds it if it is new.
func (t *tomlReader) child(parent *tomlName, name string) (*tomlName, error) {
	if err := checkParent(t.line, parent.depth+1, parent.pathBytes); err != nil {
		return nil, err
	}
	if parent.names == nil {
		parent.names = map[string]*tomlName{}
	}
	if parent.names[name] == nil {
		parent.names[name] = &tomlName{
			parent: parent, name: name, pathBytes: parent.pathBytes + len(name) + 1, line: t.line, depth: parent.depth + 1,
		}
	}
	return parent.names[name], nil
}

// find returns what the dotted key of a node names. New tables on the way get a kind.
func (t *tomlReader) find(at *tomlName, n *unstable.Node, kind tomlKind) (_ *tomlName, err error) {
	for parts := n.Key(); parts.Next(); {
		t.advance(parts.Node())
		if at, err = t.child(at, string(parts.Node().Data)); err != nil {
			return nil, err
		}
		switch {
		case parts.IsLast():
		case at.kind == tomlNew:
			at.kind = kind
		case at.kind == tomlComplete, kind == tomlDotted && at.kind != tomlDotted:
			return nil, t.duplicate(at)
		case at.kind == tomlArray:
			at = at.names[strconv.Itoa(len(at.names)-1)]
		}
	}
	return at, nil
}

func (t *tomlReader) duplicate(first *tomlName) error {
	return errorAt(t.line, "duplicate key %.100q, which is also in line %d", first.key(), first.line)
}

// key joins the names from the root to n.
func (n *tomlName) key() string {
	names := make([]string, n.depth)
	for ; n.parent != nil; n = n.parent {
		names[n.depth-1] = n.name
	}
	return strings.Join(names, "/")
}

// header returns the table that [a.b] or [[a.b]] begins.
func (t *tomlReader) header(root *tomlName, n *unstable.Node) (*tomlName, error) {
	table, err := t.find(root, n, tomlParent)
	switch {
	case err != nil:
		return nil, err
	case n.Kind == unstable.ArrayTable && (table.kind == tomlNew || table.kind == tomlArray):
		table.kind, table.isList = tomlArray, true
		if table, err = t.child(table, strconv.Itoa(len(table.names))); err != nil {
			return nil, err
		}
	case n.Kind == unstable.ArrayTable, table.kind != tomlNew && table.kind != tomlParent:
		return nil, t.duplicate(table)
	}
	table.kind, table.line, t.tables = tomlTable, t.line, append(t.tables, table)
	return table, nil
}

func (t *tomlReader) keyValue(table *tomlName, n *unstable.Node) error {
	name, err := t.find(table, n, tomlDotted)
	if err != nil {
		return err
	}
	if name.kind != tomlNew {
		return t.duplicate(name)
	}
	return t.value(name, n.Value())
}

// value reads a value with the elements that it has. A scalar other than a string is the text of the file.
func (t *tomlReader) value(name *tomlName, n *unstable.Node) (err error) {
	name.kind, name.isList = tomlComplete, n.Kind == unstable.Array
	if n.Kind != unstable.Array && n.Kind != unstable.InlineTable {
		return t.emitAs(name, bytes.Clone(n.Data))
	}
	for elements := n.Children(); elements.Next(); {
		if n.Kind == unstable.InlineTable {
			err = t.keyValue(name, elements.Node())
		} else {
			err = t.element(name, elements.Node())
		}
		if err != nil {
			return err
		}
	}
	err = t.emitIfEmpty(name)
	name.names = nil // nothing can be added
	return err
}

func (t *tomlReader) element(array *tomlName, n *unstable.Node) error {
	t.advance(n)
	name, err := t.child(array, strconv.Itoa(len(array.names)))
	if err != nil {
		return err
	}
	return t.value(name, n)
}

func (t *tomlReader) emitIfEmpty(name *tomlName) error {
	if len(name.names) > 0 {
		return nil
	}
	return t.emitAs(name, emptyText(name.isList))
}

func (t *tomlReader) emitAs(name *tomlName, value []byte) error {
	t.list = ""
	for n := name; n != nil; n = n.parent {
		if n.isList {
			t.list = n.key()
		}
	}
	return t.emit(name.line, name.key(), value)
}
