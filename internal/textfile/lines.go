package textfile

import (
	"bytes"
	"unicode"

	"golang.org/x/text/transform"
)

// ByteOrderMark is the invisible character with which some programs begin a text file.
const ByteOrderMark = "\ufeff"

// lines turns the ends of lines into LF, and drops the byte order marks at their beginning. Such marks are there if
// files were joined, or if a program that does not know the mark has kept it and added its own.
type lines struct {
	transform.NopResetter
	inLine      bool
	known       bool // the first line has ended
	cr          bool // with a CR alone
	quote, last byte // the open quote of the first line or 0, and its latest byte
}

// Transform implements transform.Transformer.
func (l *lines) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for read < len(src) {
		switch rest := src[read:]; {
		case written == len(dst):
			return written, read, transform.ErrShortDst
		case !atEOF && len(rest) < len(ByteOrderMark) && bytes.IndexByte(rest, '\n') < 0:
			return written, read, transform.ErrShortSrc // it may be a part of a mark or of a line end
		case !l.inLine && bytes.HasPrefix(rest, []byte(ByteOrderMark)):
			read += len(ByteOrderMark)
		case bytes.HasPrefix(rest, []byte("\r\n")), bytes.HasPrefix(rest, []byte("\r\r\n")): // or converted twice
			read++
		case l.atEnd(rest):
			dst[written] = '\n'
			written, read, l.inLine = written+1, read+1, false
		default:
			n := copy(dst[written:], rest[:1+l.unchanged(rest[1:])])
			l.followQuotes(rest[:n])
			written, read, l.inLine = written+n, read+n, rest[n-1] != '\n'
		}
	}
	return written, read, nil
}

// unchanged returns how many bytes at the beginning of a text can be copied as they are. After the first line, these
// may be many lines.
func (l *lines) unchanged(text []byte) int {
	end := "\n"
	if l.known {
		end += ByteOrderMark[:1]
	}
	text, _, _ = bytes.Cut(text, []byte("\r"))
	text, _, _ = bytes.Cut(text, []byte(end))
	return len(text)
}

// atEnd reports whether a line ends with the first byte of rest. In the first line, a CR within quotes is taken for a
// part of a value if an LF follows.
func (l *lines) atEnd(rest []byte) bool {
	if !l.known && (rest[0] == '\r' || rest[0] == '\n') {
		l.known, l.cr = true, rest[0] == '\r' && (l.quote == 0 || bytes.IndexByte(rest, '\n') < 0)
	}
	return rest[0] == '\n' || (rest[0] == '\r' && l.cr)
}

func (l *lines) followQuotes(text []byte) {
	for i := 0; !l.known && i < len(text); i++ {
		switch b := text[i]; {
		case l.last == '\\':
		case b == l.quote:
			l.quote = 0
		case l.quote == 0 && (b == '"' || (b == '\'' && !unicode.IsLetter(rune(l.last)))): // not as in "Kim's"
			l.quote = b
		}
		l.last = text[i]
	}
}
