package keyfile

import (
	"bytes"
	"encoding/base64"
	"encoding/csv"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
)

// header is the row of a table that names its columns. It also tells how the other rows are written.
type header struct {
	line, offset int // where it begins
	separator    rune
	padded       bool // a space follows each separator
	names        []string
	key, value   int // columns
	escaped      bool
}

// separatorHint is a first line that tells Excel the separator.
var separatorHint = regexp.MustCompile(`^"?sep=.?"?$`)

// findHeader returns the first line with a column for keys and one for values.
func findHeader(head []byte) (h header, found bool) {
	for line := range bytes.Lines(head) {
		h.line++
		if bytes.Contains(bytes.ToLower(line), []byte("value")) && !isComment(line) {
			for _, h.separator = range ",;\t|" {
				if h.parse(line) {
					return h, true
				}
			}
		}
		h.offset += len(line)
	}
	return h, false
}

// isComment reports whether a line above the header is a comment. "#" alone may name a column of row numbers.
func isComment(line []byte) bool { return bytes.HasPrefix(line, []byte("# ")) }

// parse reports whether a line is a header with h.separator.
func (h *header) parse(line []byte) bool {
	h.padded = h.separator != '\t' && bytes.Count(line, []byte{byte(h.separator)}) == bytes.Count(line, []byte{byte(h.separator), ' '})
	cells, err := h.reader(bytes.NewReader(line)).Read()
	if err != nil {
		return false
	}
	h.names, h.escaped = nil, false
	for _, cell := range cells {
		name, escaped := columnName(cell)
		h.names, h.escaped = append(h.names, name), h.escaped || escaped && name == "value"
	}
	for len(h.names) > 0 && h.names[len(h.names)-1] == "" {
		h.names = h.names[:len(h.names)-1]
	}
	h.key, h.value = slices.Index(h.names, "key"), slices.Index(h.names, "value")
	if h.key < 0 {
		h.key = slices.Index(h.names, "name")
	}
	return h.key >= 0 && h.value >= 0
}

// columnName returns the name in a cell of a header, and whether the cell announces escapes.
func columnName(cell string) (name string, escaped bool) {
	return strings.CutSuffix(strings.ToLower(strings.TrimSpace(cell)), escapedSuffix)
}

func (h *header) reader(in io.Reader) *csv.Reader {
	r := csv.NewReader(in)
	r.Comma, r.TrimLeadingSpace, r.FieldsPerRecord, r.ReuseRecord = h.separator, h.padded, -1, true
	return r
}

func readCSV(s *source) error {
	h, found := findHeader(s.head)
	switch {
	case len(bytes.TrimSpace(s.head)) == 0:
		return errors.New("the file is empty")
	case !found:
		return errorAt(s.firstLine(), `no header names the columns "key" and "value"; add one, such as key,value`)
	}
	if err := h.check(s); err != nil {
		return err
	}
	_, _ = s.in.Discard(h.offset) // they are in the buffer
	l := newLines(s.in, h.line)
	rows := h.reader(l)
	for first := true; ; first = false {
		cells, err := rows.Read()
		var wrong *csv.ParseError
		switch {
		case l.err != nil:
			return l.err
		case errors.Is(err, io.EOF):
			return nil
		case errors.As(err, &wrong):
			return errorAt(h.line-1+wrong.StartLine, `%v; a cell with " or %q must be in quotes, with each " in it doubled`, wrong.Err, h.separator)
		case err != nil:
			return err
		}
		l.at(rows.InputOffset())
		if line, _ := rows.FieldPos(0); !first && !allBlank(cells) {
			if err := h.row(s, h.line-1+line, cells); err != nil {
				return err
			}
		}
	}
}

func allBlank(cells []string) bool {
	return !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
}

// check returns an error if the header is ambiguous, or may be a row of a table without one.
func (h *header) check(s *source) error {
	var others []string
	for i, name := range h.names {
		switch {
		case i == h.key || i == h.value || name == "" || name == "key_base64" || name == "value_base64":
		case name == h.names[h.key] || name == "value":
			return errorAt(h.line, "two columns are named %q", name)
		default:
			others = append(others, name)
		}
	}
	if len(others) > 0 {
		s.note("Only keys and values are imported, not the other columns: %.200s.", strings.Join(others, ", "))
	}
	above := bytes.Split(s.head[:h.offset], []byte("\n"))
	for i, line := range above {
		cells, err := h.reader(bytes.NewReader(line)).Read()
		if len(line) == 0 || line[0] == '#' || separatorHint.Match(line) || err == nil && allBlank(cells) {
			continue
		}
		if err == nil && i == len(above)-2 && h.looksLikeRow(cells) {
			return errorAt(i+1, "this may be a key or a title, because the header is in line %d; "+
				"move the header to the top, or put an empty line above it", h.line)
		}
		s.note("What is above the header in line %d is left out.", h.line)
	}
	return nil
}

// looksLikeRow reports whether cells have a key and a value. A space after the separator is a sign of prose.
func (h *header) looksLikeRow(cells []string) bool {
	return len(cells) > max(h.key, h.value) && cells[h.key] != "" && cells[h.value] != "" && cells[max(h.key, h.value)][0] != ' '
}

// row reads a row that is not empty.
func (h *header) row(s *source, line int, cells []string) error {
	switch {
	case len(cells) <= max(h.key, h.value):
		return errorAt(line, "expected a key and a value, separated by %q", h.separator)
	case !allBlank(cells[min(len(cells), len(h.names)):]):
		return errorAt(line, "the row has more cells than the header; put a value with %q in quotes", h.separator)
	}
	key, badKey := h.cell(cells, h.key, "key_base64")
	value, badValue := h.cell(cells, h.value, "value_base64")
	if badKey != nil || badValue != nil {
		return errorAt(line, "a cell is not base64, although the header says so")
	}
	switch {
	case strings.TrimSpace(key) == "":
		return errorAt(line, "the key is empty")
	case isHeaderRow(key, value):
		return errorAt(line, "the row is a second header; import one table at a time")
	case h.escaped:
		key, badKey = unescape(key)
		value, badValue = unescape(value)
		if badKey != nil || badValue != nil {
			return errorAt(line, `a cell that begins with ' has an invalid escape; write \\ for a backslash`)
		}
	}
	return s.emit(line, key, []byte(value))
}

// cell returns the cell in a column, unless the row has it in the column that `list -o csv` adds for bytes that are
// not UTF-8.
func (h *header) cell(cells []string, column int, binary string) (string, error) {
	if i := slices.Index(h.names, binary); i >= 0 && i < len(cells) && cells[i] != "" {
		data, err := base64.StdEncoding.DecodeString(cells[i])
		return string(data), err
	}
	return cells[column], nil
}

func isHeaderRow(key, value string) bool {
	if !strings.EqualFold(strings.TrimSpace(key), "key") {
		return false
	}
	name, _ := columnName(value)
	return name == "value"
}

// csvWriter returns codec.write for a table with a separator.
func csvWriter(separator rune) func(io.Writer, Records) error {
	return func(w io.Writer, records Records) error {
		names := []string{"key", "value"}
		for r, err := range records {
			if err != nil {
				return err
			}
			if key, value := cellsOf(r); key != r.Key || value != string(r.Value) {
				names[1] += escapedSuffix
				break
			}
		}
		out := csv.NewWriter(w)
		out.Comma = separator
		if err := out.Write(names); err != nil {
			return err
		}
		for r, err := range records {
			if err != nil {
				return err
			}
			key, value := cellsOf(r)
			if err := out.Write([]string{key, value}); err != nil {
				return err
			}
		}
		out.Flush()
		return out.Error()
	}
}
