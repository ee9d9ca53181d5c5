package keyfile

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"kv/client/backup"
	"kv/internal/words"
)

// A spreadsheet runs a cell that looks like a formula, and rewrites one that looks like a number or a date, even in
// quotes. It leaves a cell alone that begins with an apostrophe. So such cells, and those with bytes that a text file
// does not keep, are written as an apostrophe and the text, with \\ for a backslash and \xNN for such a byte.

// escapedSuffix follows "value" in the header of a table with escaped cells. In any other table an apostrophe is data.
const escapedSuffix = " (escaped)"

// formulaStart has the characters with which a formula begins, also in their full-width forms.
const formulaStart = "=+-@＝＋－＠"

var (
	// converted matches what a spreadsheet takes for a number, a date or a time. It is asked about text with a digit.
	converted = words.Regexp(`(?i)^(?:[\d\s.,:/%()+$€£¥-]|\de[\d+-]|\dt\d|[ap]m\b|` +
		`(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})+$`)
	// smallInteger is a number that a spreadsheet writes back as it was.
	smallInteger = words.Regexp(`^(?:0|[1-9]\d{0,10})$`)
)

// cellsOf returns the cells of a record, escaped where that is needed.
func cellsOf(r backup.Record) (key, value string) {
	key, value = r.Key, string(r.Value)
	isLikeComment := strings.HasPrefix(key, "#") && strings.Contains(key, " ")
	if key == "" || isLikeComment || strings.TrimSpace(key) != key || isHeaderRow(key, value) || needsEscape(key) {
		key = escape(key)
	}
	if needsEscape(value) {
		value = escape(value)
	}
	return key, value
}

func needsEscape(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	switch {
	case first == '\'', unicode.IsSpace(first), strings.ContainsRune(formulaStart, first):
		return true
	case strings.EqualFold(text, "true"), strings.EqualFold(text, "false"):
		return text != strings.ToUpper(text)
	case strings.ContainsAny(text, "0123456789") && converted.MatchString(text):
		return !smallInteger.MatchString(text)
	}
	for i, r := range text {
		if isUnsafe(r, text[i:]) {
			return true
		}
	}
	return false
}

// isUnsafe reports whether the character r, with which rest begins, must be written as \xNN.
func isUnsafe(r rune, rest string) bool {
	switch r {
	case ',', ';', '\n': // a spreadsheet that expects another separator ignores the quotes, and begins a cell here
		next, _ := utf8.DecodeRuneInString(strings.TrimLeft(rest[1:], `" `))
		return strings.ContainsRune(formulaStart, next)
	case '\ufeff':
		return true
	case utf8.RuneError:
		return !strings.HasPrefix(rest, string(utf8.RuneError))
	}
	return unicode.IsControl(r)
}

func escape(text string) string {
	b := []byte{'\''}
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\\':
			b = append(b, `\\`...)
		case isUnsafe(r, text):
			for i := range size {
				b = fmt.Appendf(b, `\x%02x`, text[i])
			}
		default:
			b = append(b, text[:size]...)
		}
		text = text[size:]
	}
	return string(b)
}

// unescape returns the text of a cell in a table with escaped cells.
func unescape(cell string) (string, error) {
	rest, escaped := strings.CutPrefix(cell, "'")
	if !escaped {
		return cell, nil
	}
	var b []byte
	for {
		text, after, found := strings.Cut(rest, `\`)
		b = append(b, text...)
		switch {
		case !found:
			return string(b), nil
		case strings.HasPrefix(after, `\`):
			b, rest = append(b, '\\'), after[1:]
		case len(after) < 3 || after[0] != 'x':
			return "", strconv.ErrSyntax
		default:
			n, err := strconv.ParseUint(after[1:3], 16, 8)
			if err != nil {
				return "", err
			}
			b, rest = append(b, byte(n)), after[3:]
		}
	}
}
