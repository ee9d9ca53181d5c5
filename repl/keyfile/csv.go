package keyfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"

	"kv/internal/words"
)

// header is the row of a table that names its columns. It also tells how the other rows are written.
type header struct {
	line, offset int // where it begins
	separator    rune
	padded       bool     // a space follows each separator
	titles       []string // of the columns, as they are written
	names        []string // the same in lower case
	key, value   int      // columns
	lifetimes    []int    // the columns that say when a key ends
	escaped      bool
	listing           // if `list -o csv` wrote the table
	sure         bool // the line can hardly be anything else than a header
}

// separatorHint is a first line that tells Excel the separator.
var separatorHint = words.Regexp(`^"?sep=.?"?$`)

// findHeader returns the first line with a column for keys and one for values or, with a keyField, with that column.
func findHeader(head []byte, keyField string) (h header, found bool) {
	if keyField != "" {
		return firstHeader(head, keyField, func(h *header) bool { return h.chooseField(keyField) })
	}
	if h, found = firstHeader(head, "value", (*header).chooseKey); found {
		return h, true
	}
	return firstHeader(head, "value", (*header).chooseOtherKey)
}

// firstHeader returns the first line with a word in which choose finds its columns.
func firstHeader(head []byte, word string, choose func(*header) bool) (h header, found bool) {
	lower := bytes.ToLower([]byte(word))
	for line := range bytes.Lines(head) {
		h.line++
		if bytes.Contains(bytes.ToLower(line), lower) && !isComment(line) {
			for _, h.separator = range separators {
				if h.parse(line) && choose(&h) {
					return h, true
				}
			}
		}
		h.offset += len(line)
	}
	return h, false
}

const separators = ",;\t|"

// chooseKey chooses the columns "key", or else "name", and "value".
func (h *header) chooseKey() bool {
	h.key, h.value, h.sure = slices.Index(h.names, "key"), slices.Index(h.names, "value"), true
	if h.key < 0 {
		h.key = slices.Index(h.names, "name")
	}
	return h.key >= 0 && h.value >= 0
}

var (
	// keyTitle matches other usual names of the column of keys.
	keyTitle = words.Regexp(`^(parameter|param|setting|property|variable|option|attribute|field|path|config)s?` +
		`([ _-]?(name|key))?$`)
	// plainTitle matches what may name any column.
	plainTitle = words.Regexp(`^[\pL\pN _.-]+$`)
)

// chooseOtherKey chooses the column "value", and one that keyTitle matches or the only other one, if that comes first.
func (h *header) chooseOtherKey() bool {
	h.key, h.value = slices.IndexFunc(h.names, keyTitle.MatchString), slices.Index(h.names, "value")
	if h.key < 0 && len(h.names) == 2 && h.value == 1 && plainTitle.MatchString(h.names[0]) {
		h.key = 0
	}
	return h.key >= 0 && h.value >= 0
}

// isComment reports whether a line above the header is a comment. "#" alone may name a column of row numbers.
func isComment(line []byte) bool { return bytes.HasPrefix(line, []byte("# ")) }

// parse reports whether a line is a row with h.separator, and takes its cells for the names of the columns.
func (h *header) parse(line []byte) bool {
	h.padded = h.separator != '\t' && bytes.Count(line, []byte{byte(h.separator)}) == bytes.Count(line, []byte{byte(h.separator), ' '})
	cells, err := h.reader(bytes.NewReader(line)).Read()
	if err != nil {
		return false
	}
	h.titles, h.names, h.escaped = nil, nil, false
	for _, cell := range cells {
		h.titles = append(h.titles, strings.TrimSpace(cell))
		name, escaped := columnName(cell)
		h.names, h.escaped = append(h.names, name), h.escaped || escaped && name == "value"
	}
	for len(h.names) > 0 && h.names[len(h.names)-1] == "" {
		h.names = h.names[:len(h.names)-1]
	}
	h.titles = h.titles[:len(h.names)]
	return true
}

// columnName returns the name in a cell of a header, and whether the cell announces escapes.
func columnName(cell string) (name string, escaped bool) {
	name = strings.ToLower(strings.TrimSpace(cell))
	if name == "key_hex" || name == "value_hex" {
		return strings.TrimSuffix(name, "_hex"), false
	}
	return strings.CutSuffix(name, escapedSuffix)
}

func (h *header) reader(in io.Reader) *csv.Reader {
	r := csv.NewReader(in)
	r.Comma, r.TrimLeadingSpace, r.FieldsPerRecord, r.ReuseRecord = h.separator, h.padded, -1, true
	return r
}

func readCSV(s *source) error {
	h, found := findHeader(s.head, "")
	switch {
	case len(bytes.TrimSpace(s.head)) == 0:
		return errors.New("the file is empty")
	case !found:
		return errorAt(s.firstLine(), `no header names the columns "key" and "value"; add one, such as key,value, `+
			"or give -key-field NAME to store each row as JSON under its cell in that column; the first row has %s", some(firstRow(s.head)))
	}
	if err := h.checkColumns(s); err != nil {
		return err
	}
	if err := h.rows(s, h.row); err != nil {
		return err
	}
	return h.checkHasValues()
}

// firstRow returns the cells of the first line, divided by the separator that gives the most.
func firstRow(head []byte) (cells []string) {
	var h header
	for _, h.separator = range separators {
		if h.parse(firstContent(head)) && len(h.titles) > len(cells) {
			cells = h.titles
		}
	}
	return cells
}

// rows calls row for each one below the header that is not empty.
func (h *header) rows(s *source, row func(s *source, line int, cells []string) error) error {
	if err := h.checkAbove(s); err != nil {
		return err
	}
	_, _ = s.in.Discard(h.offset) // they are in the buffer
	l := s.newLines(h.line)
	rows := h.reader(&cellCounter{in: l, separator: byte(h.separator), line: h.line})
	remarks := remarks{separator: h.separator, padded: h.padded}
	for first := true; ; first = false {
		cells, err := rows.Read()
		var wrong *csv.ParseError
		switch {
		case l.err != nil:
			return l.err
		case errors.Is(err, io.EOF):
			return remarks.footer
		case errors.As(err, &wrong):
			return errorAt(h.line-1+wrong.StartLine, `%v; a cell with " or %q must be in quotes, with each " in it doubled`, wrong.Err, h.separator)
		case err != nil:
			return err
		}
		line, _ := rows.FieldPos(0)
		line += h.line - 1
		if !first && !h.isListing() {
			err = remarks.check(line, cells, l.pending.Bytes())
		}
		l.at(rows.InputOffset())
		if err == nil && !first && !allBlank(cells) {
			err = row(s, line, cells)
		}
		if err != nil {
			return err
		}
	}
}

// cellCounter ends a table at a row with more than maxCells cells, before the parser has stored them.
type cellCounter struct {
	in         io.Reader
	separator  byte
	line       int
	separators int // in the current row, outside quotes
	quoted     bool
	err        error
}

// Read implements io.Reader.
func (c *cellCounter) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.in.Read(p)
	for i, b := range p[:n] {
		if b == '\n' {
			c.line++
		}
		switch {
		case b == '"':
			c.quoted = !c.quoted
		case c.quoted:
		case b == '\n':
			c.separators = 0
		case b == c.separator:
			if c.separators++; c.separators == maxCells {
				c.err = limitAt(c.line, "the row has more than %d cells", maxCells)
				return i, c.err
			}
		}
	}
	return n, err
}

func allBlank(cells []string) bool {
	return !slices.ContainsFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) != "" })
}

// checkColumns returns an error if the header is ambiguous.
func (h *header) checkColumns(s *source) error {
	h.findListing()
	var others []string
	for i, name := range h.names {
		switch {
		case i == h.key || i == h.value || name == "" || name == "key_base64" || name == "value_base64":
		case name == h.names[h.key] || name == "value":
			return errorAt(h.line, "two columns are named %q", name)
		case isLifetime(name):
			h.lifetimes = append(h.lifetimes, i)
		case !metadata[name] || !h.isListing():
			others = append(others, name)
		}
	}
	if len(others) > 0 {
		s.note("Only keys and values are imported, not the other columns: %.200s.", strings.Join(others, ", "))
	}
	if !h.sure && !keyTitle.MatchString(h.names[h.key]) {
		s.note("Line %d is read as the header, with the keys in column %.100q.", h.line, h.titles[h.key])
	}
	return nil
}

// checkAbove returns an error if the header may be a row of a table without one.
func (h *header) checkAbove(s *source) error {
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
		return h.errLongRow(line)
	case len(cells) >= len(h.titles) && slices.Equal(cells[:len(h.titles)], h.titles):
		return errSecondHeader(line)
	}
	if err := h.checkLifetimes(s, line, cells); err != nil {
		return err
	}
	key, value := cells[h.key], cells[h.value]
	switch {
	case h.isListing():
		return h.listedRow(s, line, cells)
	case strings.TrimSpace(key) == "":
		return errorAt(line, "the key is empty")
	case isHeaderRow(key, value):
		return errSecondHeader(line)
	case strings.TrimSpace(key) != key && !(h.escaped && key[0] == '\''):
		return errPaddedKey(line, key)
	case h.escaped:
		var badKey, badValue error
		key, badKey = unescape(key)
		value, badValue = unescape(value)
		if badKey != nil || badValue != nil {
			return errorAt(line, `a cell that begins with ' has an invalid escape; write \\ for a backslash`)
		}
	}
	return s.emit(line, key, []byte(value))
}

func (h *header) errLongRow(line int) error {
	return errorAt(line, "the row has more cells than the header; put a value with %q in quotes", h.separator)
}

func errPaddedKey(line int, key string) error {
	return errorAt(line, "the key %.100q has white space around it; remove that, or import the key as JSON", key)
}

func errSecondHeader(line int) error {
	return errorAt(line, "the row is a second header; import one table at a time")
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
