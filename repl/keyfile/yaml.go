package keyfile

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3" // v4.0.0 needs three times the memory for brackets that begin a line, and refuses `"x"#note`

	"kv/internal/textfile"
	"kv/internal/words"
)

// yamlReader walks the tree of a document. It takes the text of scalars, so `no` and `1.10` are not converted.
type yamlReader struct {
	*source
	aliased, aliasedBytes int
}

func readYAML(s *source) error {
	root, err := s.document()
	switch {
	case err != nil || root == nil:
		return err
	case root.Kind == yaml.SequenceNode:
		return errorAt(root.Line, "expected a mapping, such as `name: value`, not a list; %s", keyFieldAdvice)
	case root.Kind != yaml.MappingNode:
		return errorAt(root.Line, "expected a mapping, such as `name: value`")
	case s.guessed:
		if err := checkGuessOfYAML(root); err != nil {
			return err
		}
	}
	return (&yamlReader{source: s}).nested(root, place{})
}

// document returns the only document of a file or the chosen one, or nil if there is none. Empty ones do not count.
func (s *source) document() (*yaml.Node, error) {
	text, err := s.whole("YAML")
	if err != nil {
		return nil, err
	}
	all, err := parseYAML(text)
	if err != nil {
		return nil, explainYAML(err, text)
	}
	switch {
	case s.Document > uint64(len(all)):
		return nil, fmt.Errorf("there is no document %d; the file has %d", s.Document, len(all))
	case s.Document > 0:
		return all[s.Document-1], nil
	case len(all) > 1:
		return nil, errorAt(all[1].Line, "a second document begins; the file has %d, so choose one with -document 1 to -document %[1]d", len(all))
	case len(all) == 1:
		return all[0], nil
	}
	return nil, nil
}

// escapedSlash is the escape \/ of YAML 1.2 and JSON in a form that the parser knows, and that nobody writes.
const escapedSlash = `\U0000002f`

// parseYAML returns the documents of a file that are not empty.
func parseYAML(text []byte) (all []*yaml.Node, err error) {
	text = asVersion11(text)
	replaces := bytes.Contains(text, []byte(`\/`)) && !bytes.Contains(text, []byte(escapedSlash))
	if replaces {
		text = []byte(strings.NewReplacer(`\\`, `\\`, `\/`, escapedSlash).Replace(string(text)))
	}
	for dec := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := dec.Decode(&document); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if replaces {
			restoreSlashes(&document)
		}
		if n := document.Content[0]; n.Kind != yaml.ScalarNode || n.Value != "" {
			all = append(all, n)
		}
	}
}

// asVersion11 replaces the directive %YAML 1.2, which the parser refuses. The versions differ in the types of scalars,
// which are read as text.
func asVersion11(text []byte) []byte {
	return bytes.ReplaceAll(append([]byte("\n"), text...), []byte("\n%YAML 1.2"), []byte("\n%YAML 1.1"))[1:]
}

// restoreSlashes undoes the replacement of \/ outside double quotes, where it is no escape.
func restoreSlashes(n *yaml.Node) {
	if n.Style&yaml.DoubleQuotedStyle == 0 {
		n.Value = strings.ReplaceAll(n.Value, escapedSlash, `\/`)
	}
	for _, inner := range n.Content {
		restoreSlashes(inner)
	}
}

// lineOf finds the line of an error: the first line with which the beginning of the file has that error. The parser
// names no line, or the one where the surrounding block begins.
func lineOf(wrong error, text []byte) int {
	var ends []int
	end := 0
	for line := range bytes.Lines(text) {
		end += len(line)
		ends = append(ends, end)
	}
	isSame := func(text []byte) bool {
		_, err := parseYAML(text)
		return err != nil && err.Error() == wrong.Error()
	}
	return 1 + sort.Search(len(ends)-1, func(i int) bool {
		beginning := text[:ends[i]:ends[i]]
		// A beginning that ends between brackets may have the same error for that reason, but not after a comma.
		return isSame(beginning) && isSame(append(beginning, ','))
	})
}

// invisible are mistakes that one does not see in a file, and that the parser does not name.
var invisible = []struct {
	pattern words.LazyRegexp
	what    string
}{
	{words.Regexp(`(?m)^ *\t+ *[^\s#]`), "is indented with a tab, which YAML does not allow"},
	{words.Regexp("(?m)(^ *|:)\u00a0"), "has a no-break space in place of a space"},
}

// explainYAML puts an error of the parser in the form of the others.
func explainYAML(err error, text []byte) error {
	what := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.HasPrefix(what, "line ") {
		_, what, _ = strings.Cut(what, ": ")
	}
	what = errorAt(lineOf(err, text), "%s", what).Error()
	for _, mistake := range invisible {
		if at := mistake.pattern().FindIndex(text); at != nil {
			what += fmt.Sprintf("; line %d %s", 1+bytes.Count(text[:at[0]], []byte("\n")), mistake.what)
		}
	}
	return errors.New(what)
}

// place is where a node is used.
type place struct {
	path  string // of its parent
	depth int
	alias int // the line of the alias that led to it; 0 for none
}

// pair is an element of a mapping or a sequence.
type pair struct {
	name  string
	line  int
	value *yaml.Node
	alias int // as in place
}

// follow returns the node that n stands for, and counts it if an alias led to it.
func (y *yamlReader) follow(n *yaml.Node, at *place) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		if at.alias == 0 {
			at.alias = n.Line
		}
		n = n.Alias
	}
	if at.alias != 0 {
		y.aliased++
		y.aliasedBytes += len(at.path) + len(n.Value)
	}
	switch {
	case y.aliased > maxAliased || y.aliasedBytes > maxAliasedBytes:
		return nil, limitAt(at.alias, "the aliases expand to more than %d nodes or %d MiB",
			maxAliased, maxAliasedBytes>>20)
	case n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.ShortTag(), "!!"):
		return nil, errorAt(n.Line, "the meaning of the tag %s is not known; put the value in quotes to import it as text", n.Tag)
	}
	return n, nil
}

// nested reads a mapping or a sequence.
func (y *yamlReader) nested(n *yaml.Node, at place) error {
	pairs, err := y.pairs(n, at)
	if err != nil {
		return err
	}
	if n.Kind == yaml.SequenceNode {
		defer y.enterList(at.path)()
	}
	if len(pairs) == 0 && at.depth > 0 {
		return y.emit(n.Line, strings.TrimSuffix(at.path, "/"), emptyText(n.Kind == yaml.SequenceNode))
	}
	for _, p := range pairs {
		inner := place{at.path + p.name + "/", at.depth + 1, p.alias}
		value, err := y.follow(p.value, &inner)
		if err != nil {
			return err
		}
		var text string
		if value.Kind != yaml.ScalarNode {
			err = y.nested(value, inner)
		} else if text, err = scalarText(value); err == nil {
			err = y.emit(p.line, at.path+p.name, []byte(text))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// pairs returns the elements of a sequence, numbered from 0, or those of a mapping with what it merges (<<).
func (y *yamlReader) pairs(n *yaml.Node, at place) (pairs []pair, err error) {
	if err := checkParent(n.Line, at.depth+1, len(at.path)); err != nil {
		return nil, err
	}
	if n.Kind == yaml.SequenceNode {
		for i, element := range n.Content {
			pairs = append(pairs, pair{strconv.Itoa(i), element.Line, element, at.alias})
		}
		return pairs, nil
	}
	lines := map[string]int{} // by name
	var merged []*yaml.Node
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if key.Tag == "!!merge" && value.Kind == yaml.SequenceNode {
			merged = append(merged, value.Content...)
			continue
		}
		if key.Tag == "!!merge" {
			merged = append(merged, value)
			continue
		}
		name, err := y.name(key, at)
		if err != nil {
			return nil, err
		}
		if first, twice := lines[name]; twice {
			return nil, errorAt(key.Line, "duplicate key %.100q, which is also in line %d", at.path+name, first)
		}
		lines[name] = key.Line
		pairs = append(pairs, pair{name, key.Line, value, at.alias})
	}
	for _, m := range merged { // a mapping's own names win, then the earlier merged ones
		more, err := y.merge(m, place{at.path, at.depth + 1, at.alias})
		if err != nil {
			return nil, err
		}
		for _, p := range more {
			if _, taken := lines[p.name]; !taken {
				lines[p.name], pairs = p.line, append(pairs, p)
			}
		}
	}
	return pairs, nil
}

func (y *yamlReader) merge(n *yaml.Node, at place) ([]pair, error) {
	m, err := y.follow(n, &at)
	if err != nil {
		return nil, err
	}
	if m.Kind != yaml.MappingNode {
		return nil, errorAt(n.Line, "<< merges only mappings")
	}
	return y.pairs(m, at)
}

func (y *yamlReader) name(key *yaml.Node, at place) (string, error) {
	n, err := y.follow(key, &at)
	if err != nil {
		return "", err
	}
	if n.Kind != yaml.ScalarNode {
		return "", errorAt(key.Line, "a list or a mapping cannot be a key; put a value that begins with {{ in quotes")
	}
	return scalarText(n)
}

// scalarText returns a scalar as it is written, or the bytes of one with the tag !!binary.
func scalarText(n *yaml.Node) (string, error) {
	switch {
	case n.ShortTag() == "!!binary":
		data, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(n.Value), ""))
		if err != nil {
			return "", errorAt(n.Line, "the !!binary value is not base64")
		}
		return string(data), nil
	case n.Style == 0 && strings.Contains(n.Value, textfile.ByteOrderMark):
		return "", errMark(n.Line)
	case n.Style == 0 && (strings.HasPrefix(n.Value, "\u00a0") || strings.Contains(n.Value, ":\u00a0")):
		return "", errorAt(n.Line, "a no-break space is neither indentation nor a separator; replace it with a space, or put the text in quotes")
	}
	return n.Value, nil
}

// writeYAML writes one mapping. All scalars are quoted, so that every parser takes them for text.
func writeYAML(w io.Writer, records Records) error {
	var text bytes.Buffer
	for r, err := range records {
		if err != nil {
			return err
		}
		fmt.Fprintf(&text, "%s %s\n", appendYAMLName(nil, r.Key, ""), yamlScalar(string(r.Value)))
		if text.Len() > maxWhole {
			return errTooLarge("YAML")
		}
	}
	if text.Len() == 0 {
		text.WriteString("{}\n")
	}
	_, err := text.WriteTo(w)
	return err
}

// appendYAMLName appends a name of a mapping and its colon. indent is that of the mapping.
func appendYAMLName(b []byte, name, indent string) []byte {
	const longestImplicitKey = 1024 // by the specification
	name = yamlScalar(name)
	if len(name) >= longestImplicitKey {
		name = "? " + name + "\n" + indent
	}
	return append(append(b, name...), ':')
}

// yamlScalar relies on Go's escapes for valid UTF-8 having the same meaning in YAML.
func yamlScalar(data string) string {
	if !utf8.ValidString(data) {
		return `!!binary "` + base64.StdEncoding.EncodeToString([]byte(data)) + `"`
	}
	return strconv.Quote(data)
}
