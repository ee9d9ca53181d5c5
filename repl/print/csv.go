package print

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/csv"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"

	"kv/internal/words"
)

// csv prints a header, and a line for each element of an answer. If elements differ in their fields, each kind
// begins with its own header.
func (p *Printer) csv(v any, e encoder) error {
	out := p.Out
	if p.Terminal {
		out = visibleWriter{p}
	}
	w := csv.NewWriter(out)
	rv := reflect.ValueOf(v)
	var header, names, cells []string
	var row []field
	err := each(v, func(v any) (err error) {
		row = e.row(v, row)
		names, cells, err = e.appendCells(names[:0], cells[:0], row)
		if err != nil {
			return err
		}
		if slices.Equal(names, header) {
			return w.WriteAll([][]string{cells})
		}
		header = slices.Clone(names)
		return w.WriteAll([][]string{names, cells})
	})
	if err != nil || header != nil || !isList(rv) {
		return err
	}
	if header, _, err = e.appendCells(nil, nil, e.row(reflect.Zero(elementOf(rv)).Interface(), nil)); err != nil {
		return err
	}
	return w.WriteAll([][]string{header})
}

// appendCells appends the columns of a row. A key or value has two, since the header is printed before the data is
// seen: NAME for text, and NAME_base64 for the exact bytes if NAME does not have them.
func (e encoder) appendCells(names, cells []string, row []field) (_, _ []string, err error) {
	slices.SortStableFunc(row, func(a, b field) int { return cmp.Compare(a.rank, b.rank) })
	for _, f := range row {
		data, isBytes := f.bytes()
		switch {
		case f.rank == noColumn:
		case isBytes:
			text, exact := bytesCells(data)
			names, cells = append(names, f.name, f.name+"_base64"), append(cells, text, exact)
		default:
			text, err := e.cell(f)
			if err != nil {
				return nil, nil, err
			}
			names, cells = append(names, f.name), append(cells, inert(text))
		}
	}
	return names, cells, nil
}

// bytesCells leaves the text empty if it has CR, NUL or a byte order mark, which readers of CSV drop or refuse.
func bytesCells(data Bytes) (text, exact string) {
	has := func(part string) bool { return bytes.Contains(data, []byte(part)) }
	if utf8.Valid(data) && !has("\r") && !has("\x00") && !has("\ufeff") {
		text = inert(string(data))
	}
	if text != string(data) {
		exact = inert(base64.StdEncoding.EncodeToString(data))
	}
	return text, exact
}

// cell returns a field as JSON, but a string without quotes, and nothing for null.
func (e encoder) cell(f field) (string, error) {
	switch {
	case f.unknown:
		return "unknown", nil
	case f.absent:
		return "", nil
	}
	switch v := f.value.(type) { // each key of a list has these, so they do not go through JSON
	case time.Time:
		return v.Format(time.RFC3339Nano), nil
	case uint64:
		return strconv.FormatUint(v, 10), nil
	}
	encoded, err := e.append(nil, f.value)
	if err != nil || encoded[0] != '"' {
		return string(bytes.TrimPrefix(encoded, []byte("null"))), err
	}
	text, err := jsontext.AppendUnquote(nil, encoded)
	return string(text), err
}

var (
	formula  = words.Regexp(`^([\t\r]|[\s\v\x{85}\pZ\x{feff}]*[-+=@－＋＝＠])`)
	negative = words.Regexp(`^-\d+(\.\d+)?$`)
)

// inert puts an apostrophe before a cell that a spreadsheet would run as a formula.
func inert(cell string) string {
	first, _ := utf8.DecodeRuneInString(cell)
	isWord := cell == "" || unicode.IsLetter(first) || unicode.IsDigit(first) // which is quicker to see
	if !isWord && formula.MatchString(cell) && !negative.MatchString(cell) {
		return "'" + cell
	}
	return cell
}
