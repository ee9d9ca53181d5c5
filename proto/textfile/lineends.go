package textfile

import (
	"bytes"

	"golang.org/x/text/transform"
)

// lineEnds turns the ends of lines into LF.
type lineEnds struct {
	transform.NopResetter
	known   bool // the first line has ended
	cr      bool // with a CR alone
	doubled bool // with CR CR LF, which is a CRLF that was converted once more
	quoted  bool // the first line has a quotation mark
}

// Transform implements transform.Transformer.
func (l *lineEnds) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for read < len(src) {
		text, _, _ := bytes.Cut(src[read:], []byte("\r"))
		n := copy(dst[written:], text)
		if !l.known {
			l.known, l.quoted = bytes.IndexByte(text[:n], '\n') >= 0, l.quoted || bytes.ContainsAny(text[:n], `'"`)
		}
		written, read = written+n, read+n
		rest := src[read:]
		switch {
		case len(rest) == 0:
			return written, read, nil
		case written == len(dst):
			return written, read, transform.ErrShortDst
		case !atEOF && (string(rest) == "\r" || string(rest) == "\r\r"):
			return written, read, transform.ErrShortSrc
		case bytes.HasPrefix(rest, []byte("\r\n")):
			read++
			continue
		case (!l.known || l.doubled) && bytes.HasPrefix(rest, []byte("\r\r\n")):
			l.doubled, read = true, read+2
			continue
		case !l.known: // a CR after a quotation mark is taken for part of a value if the line goes on to an LF
			l.known, l.cr = true, !l.quoted || bytes.IndexByte(rest, '\n') < 0
		}
		if dst[written] = '\r'; l.cr {
			dst[written] = '\n'
		}
		written, read = written+1, read+1
	}
	return written, read, nil
}

// ByteOrderMark is the invisible character with which some programs begin a text file.
const ByteOrderMark = "\ufeff"

// strayMarks drops the byte order marks at the beginning of lines. They are there if files were joined, or if a program
// that does not know the mark has kept it and added its own.
type strayMarks struct {
	transform.NopResetter
	inLine bool
}

// Transform implements transform.Transformer.
func (m *strayMarks) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	mark := []byte(ByteOrderMark)
	for read < len(src) {
		rest := src[read:]
		switch {
		case !m.inLine && bytes.HasPrefix(rest, mark):
			read += len(mark)
			continue
		case !m.inLine && !atEOF && bytes.HasPrefix(mark, rest):
			return written, read, transform.ErrShortSrc
		case written == len(dst):
			return written, read, transform.ErrShortDst
		}
		next := bytes.Index(rest, []byte{'\n', mark[0]})
		if next >= 0 {
			rest = rest[:next+1]
		}
		n := copy(dst[written:], rest)
		written, read, m.inLine = written+n, read+n, rest[n-1] != '\n'
	}
	return written, read, nil
}
