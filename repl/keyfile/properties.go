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
	in   *bufio.Reader
	rest string // what follows a CR in the text that was read
	line int    // the number of the current one
	read int64  // bytes
}

func readProperties(s *source) error {
	l := s.newLines(1)
	p := &propertiesReader{source: s, in: bufio.NewReader(l)}
	for {
		l.at(p.read)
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

// nextLine returns a line without its indentation. It ends at LF or at CR; package textfile has made LF of CRLF.
func (p *propertiesReader) nextLine() (text string, err error) {
	if p.rest == "" {
		p.rest, err = p.in.ReadString('\n')
		p.read += int64(len(p.rest))
	}
	if err != nil && (p.rest == "" || !errors.Is(err, io.EOF)) {
		return "", err
	}
	p.line++
	text, p.rest, _ = strings.Cut(p.rest, "\r")
	text = strings.TrimLeft(strings.TrimSuffix(text, "\n"), javaSpace)
	if p.hasMark && strings.Contains(text, textfile.ByteOrderMark) {
		return "", errMark(p.line)
	}
	return text, nil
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
