package keyfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"kv/internal/safefile"
)

// maxTree bounds the tree of WriteNested, which is built in memory: its names and values, and branchBytes for each branch.
const (
	maxTree     = 256 << 20
	branchBytes = 100
)

// branch is a key with its value, or a folder of keys.
type branch struct {
	name     string
	value    []byte
	children []*branch // none for a key
	isList   bool      // the children are named 0, 1 and so on, and are in that order
	isEmpty  bool      // the value is [] or {}, and is written as an empty list or object
}

// WriteNested is Write for records in the order of their keys, which it divides at each / into a tree. A folder whose names
// are 0, 1 and so on is a list. A name cannot have both a value and children, so a key is not divided where another one
// ends: a and a/b stand side by side. Neither is it divided beyond the nesting that Read reads.
func WriteNested(w io.Writer, format Format, records Records, note func(text string)) error {
	c := codecs[format]
	if err := c.check(records); err != nil {
		return err
	}
	root, err := newTree(records, once(note))
	if err != nil {
		return err
	}
	text, err := c.nest(root)
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}

func newTree(records Records, note func(format string, args ...any)) (*branch, error) {
	root, size := new(branch), 0
	var last string
	ends := []bool{false} // ends[n] tells whether the first n bytes of last are a key
	for r, err := range records {
		if err != nil {
			return nil, err
		}
		ends = ends[:commonPrefix(last, r.Key)+1]
		ends = append(ends, make([]bool, len(r.Key)+1-len(ends))...)
		last, ends[len(r.Key)] = r.Key, true
		at, start, depth := root, 0, 1
		for i := 0; i < min(len(r.Key), maxParent) && depth < maxDepth-1; i++ {
			switch {
			case r.Key[i] != '/':
			case ends[i]:
				note("Key %.100q has a value and keys below it, so these stand beside it, with / in their names.", r.Key[:i])
			default:
				if n := len(at.children); n == 0 || at.children[n-1].name != r.Key[start:i] {
					at.children, size = append(at.children, &branch{name: r.Key[start:i]}), size+branchBytes
				}
				at, start, depth = at.children[len(at.children)-1], i+1, depth+1
			}
		}
		isEmpty := (string(r.Value) == "[]" || string(r.Value) == "{}") && len(r.Key) < maxParent
		at.children = append(at.children, &branch{name: r.Key[start:], value: slices.Clone(r.Value), isEmpty: isEmpty})
		size += branchBytes + len(r.Key) + len(r.Value)
		if size > maxTree {
			return nil, safefile.OverLimit("the tree takes more than %d MiB of memory; "+
				"export a PREFIX, or without -nested", maxTree>>20)
		}
	}
	for _, child := range root.children { // the root stays an object, since a list would be read as records
		child.findLists()
	}
	return root, nil
}

func commonPrefix(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// findLists marks and sorts the lists at and below b.
func (b *branch) findLists() {
	ordered := make([]*branch, len(b.children))
	b.isList = true
	for _, child := range b.children {
		child.findLists()
		if i, err := strconv.Atoi(child.name); err == nil && i >= 0 && i < len(ordered) && strconv.Itoa(i) == child.name {
			ordered[i] = child
		} else {
			b.isList = false
		}
	}
	if b.isList {
		b.children = ordered
	}
}

// nestJSON returns a tree with a line for each branch.
func nestJSON(root *branch) ([]byte, error) {
	if len(root.children) == 0 {
		return []byte("{}\n"), nil
	}
	text := append(root.appendJSON(nil, "\n"), '\n')
	if head := text[:min(len(text), headBytes)]; isEtcd(memberKinds(head), head) {
		return nil, errors.New("`import` would take a tree with these names for the output of etcdctl; export it as YAML, or without -nested")
	}
	return text, nil
}

// appendJSON appends the value of b. newline begins a line at its level.
func (b *branch) appendJSON(text []byte, newline string) []byte {
	switch {
	case b.isEmpty:
		return append(text, b.value...)
	case len(b.children) == 0:
		return appendJSON(text, b.value)
	}
	brackets, inner := emptyText(b.isList), newline+"  "
	before := brackets[0]
	for _, child := range b.children {
		text, before = append(append(text, before), inner...), ','
		if !b.isList {
			text = append(appendJSON(text, []byte(child.name)), ": "...)
		}
		text = child.appendJSON(text, inner)
	}
	return append(append(text, newline...), brackets[1])
}

// nestYAML returns a tree in block style. All scalars are quoted, as in writeYAML.
func nestYAML(root *branch) ([]byte, error) {
	if len(root.children) == 0 {
		return []byte("{}\n"), nil
	}
	text := root.appendYAML(nil, "")
	if len(text) > maxWhole {
		return nil, errTooLarge("YAML")
	}
	return text, nil
}

// appendYAML appends the children of b. The caller has indented the first line.
func (b *branch) appendYAML(text []byte, indent string) []byte {
	inner := indent + "  "
	for i, child := range b.children {
		if i > 0 {
			text = append(text, indent...)
		}
		if b.isList {
			text = append(text, '-')
		} else {
			text = appendYAMLName(text, child.name, indent)
		}
		switch {
		case len(text) > maxWhole:
			return text
		case child.isEmpty:
			text = fmt.Appendf(text, " %s\n", child.value)
		case len(child.children) == 0:
			text = fmt.Appendf(text, " %s\n", yamlScalar(string(child.value)))
		case b.isList:
			text = child.appendYAML(append(text, ' '), inner)
		default:
			text = child.appendYAML(append(text, "\n"+inner...), inner)
		}
	}
	return text
}
