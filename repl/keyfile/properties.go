package keyfile

import (
	"bufio"
	"errors"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"kv/internal/textfile"
)

// This file follows java.util.Properties.load. The library for Go, magiconair/properties, reports neither lines nor
// duplicates, and differs from Java: it damages \ud83d\ude00, and does not continue a line within a key.

// javaSpace is what Java takes for white space.
const javaSpace = " \t\f"

type propertiesReader struct {
	*source
	scanner *bufio.Scanner
	line    int // the number of the current one
}

func readProperties(s *source) error {
	p := &propertiesReader{source: s, scanner: bufio.NewScanner(s.in)}
	p.scanner.Buffer(nil, maxRecord)
	p.scanner.Split(newJavaLines())
	for {
		text, err := p.nextLine()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && text != "" && text[0] != '#' && text[0] != '!' {
			err = p.property(text)
		}
		if err != nil {
			return err
		}
	}
}

// newJavaLines returns a function that splits at LF and at CR. Package textfile has made LF of CRLF.
func newJavaLines() bufio.SplitFunc {
	searched := 0 // a long line arrives in many parts
	return func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		for ; searched < len(data); searched++ {
			if data[searched] == '\n' || data[searched] == '\r' {
				line, searched = data[:searched], 0
				return len(line) + 1, line, nil
			}
		}
		if !atEOF || len(data) == 0 {
			return 0, nil, nil
		}
		searched = 0
		return len(data), data, nil
	}
}

// nextLine returns a line without its indentation.
func (p *propertiesReader) nextLine() (string, error) {
	p.line++
	if !p.scanner.Scan() || p.scanner.Err() != nil {
		switch err := p.scanner.Err(); {
		case errors.Is(err, bufio.ErrTooLong):
			return "", errLongProperty(p.line)
		case err != nil:
			return "", err
		}
		return "", io.EOF
	}
	text := strings.TrimLeft(p.scanner.Text(), javaSpace)
	switch {
	case !utf8.ValidString(text):
		return "", errNotUTF8(p.line, text[validPrefix([]byte(text))])
	case strings.Contains(text, textfile.ByteOrderMark):
		return "", errMark(p.line)
	}
	return text, nil
}

func errLongProperty(line int) error {
	return errorAt(line, "the property is longer than %d MiB", maxRecord>>20)
}

// property reads the one that begins with a line.
func (p *propertiesReader) property(text string) (err error) {
	if text == `\` { // it continues nothing, so the next line may be a comment
		return nil
	}
	line := p.line
	var joined strings.Builder
	for (len(text)-len(strings.TrimRight(text, `\`)))%2 == 1 {
		joined.WriteString(text[:len(text)-1])
		if joined.Len() > maxRecord {
			return errLongProperty(line)
		}
		if text, err = p.nextLine(); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	joined.WriteString(text)
	rawKey, rawValue := cutProperty(joined.String())
	key, goodKey := unescapeJava(rawKey)
	value, goodValue := unescapeJava(rawValue)
	switch {
	case !goodKey || !goodValue:
		return errorAt(line, `\u needs four hexadecimal digits that give a whole character; write \\ for a backslash`)
	case key == "":
		return errorAt(line, "the key is empty")
	case rawKey[0] == '[' && section.MatchString(joined.String()):
		return errorAt(line, "%.40q is a section of INI or TOML, which .properties does not have", joined.String())
	case rawKey[0] == '{' || rawKey[0] == '<':
		return errorAt(line, "%.40q looks like JSON or XML, not like a property", joined.String())
	case strings.TrimRight(rawValue, javaSpace) != rawValue && !strings.HasSuffix(rawValue, `\ `):
		p.note("Spaces at the end of a value, as in line %d, are part of it, as in Java.", line)
	}
	return p.emit(line, key, []byte(value))
}

// cutProperty divides a line at the first =, : or space that is not escaped.
func cutProperty(text string) (key, value string) {
	end := 0
	for ; end < len(text) && !strings.Contains("=:"+javaSpace, text[end:end+1]); end++ {
		if text[end] == '\\' {
			end++
		}
	}
	key, value = text[:end], strings.TrimLeft(text[end:], javaSpace)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], javaSpace)
	}
	return key, value
}

var javaEscapes = map[byte]byte{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f'}

// unescapeJava replaces the escapes of a text in which each backslash has a character behind it.
func unescapeJava(text string) (plain string, valid bool) {
	var b []byte
	for {
		before, after, found := strings.Cut(text, `\`)
		b = append(b, before...)
		switch {
		case !found:
			return string(b), true
		case javaEscapes[after[0]] != 0:
			b, text = append(b, javaEscapes[after[0]]), after[1:]
		case after[0] != 'u':
			b, text = append(b, after[0]), after[1:]
		default:
			r, rest := cutCodeUnit(text[len(before):])
			if utf16.IsSurrogate(r) {
				var low rune
				low, rest = cutCodeUnit(rest)
				if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
					return "", false
				}
			}
			if r < 0 {
				return "", false
			}
			b, text = utf8.AppendRune(b, r), rest
		}
	}
}

// cutCodeUnit reads the \uXXXX that begins a text. Without one, it returns -1.
func cutCodeUnit(text string) (unit rune, rest string) {
	digits, found := strings.CutPrefix(text, `\u`)
	if !found || len(digits) < 4 {
		return -1, ""
	}
	n, err := strconv.ParseUint(digits[:4], 16, 16)
	if err != nil {
		return -1, ""
	}
	return rune(n), digits[4:]
}
