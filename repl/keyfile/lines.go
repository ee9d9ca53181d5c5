package keyfile

import (
	"bytes"
	"io"
	"unicode/utf8"

	"kv/internal/textfile"
)

// lines stands between a file and a parser that reads ahead. It tells the line of an offset, and ends the file at
// bytes that are not UTF-8 or at a record that is too long.
type lines struct {
	*source
	line    int    // of offset
	offset  int64  // the parser has finished what comes before
	pending []byte // was read, from offset on
	checked int    // bytes of pending that are UTF-8
	err     error
}

func (s *source) newLines(first int) *lines { return &lines{source: s, line: first} }

// Read implements io.Reader.
func (l *lines) Read(p []byte) (int, error) {
	if l.err != nil {
		return 0, l.err
	}
	if len(l.pending) > maxRecord {
		l.err = errorAt(l.line, "no key ends in the next %d MiB; is a quote not closed?", maxRecord>>20)
		return 0, l.err
	}
	n, err := l.in.Read(p)
	l.pending = append(l.pending, p[:n]...)
	text := l.pending[l.checked:]
	l.hasMark = l.hasMark || bytes.Contains(text, []byte(textfile.ByteOrderMark))
	l.checked += validPrefix(text)
	if rest := l.pending[l.checked:]; len(rest) > 0 && (err == io.EOF || utf8.FullRune(rest)) {
		l.err = errNotUTF8(l.line+bytes.Count(l.pending[:l.checked], []byte("\n")), rest[0])
		return 0, l.err
	}
	if err != io.EOF {
		l.err = err
	}
	return n, err
}

// validPrefix returns how many bytes at the beginning of b are UTF-8.
func validPrefix(b []byte) (n int) {
	if utf8.Valid(b) {
		return len(b)
	}
	for {
		r, size := utf8.DecodeRune(b[n:])
		if r == utf8.RuneError && size <= 1 {
			return n
		}
		n += size
	}
}

// at returns the line of an offset. It forgets what comes before, so offsets must not decrease.
func (l *lines) at(offset int64) int {
	n := min(max(0, int(offset-l.offset)), l.checked)
	l.line += bytes.Count(l.pending[:n], []byte("\n"))
	l.offset, l.pending, l.checked = l.offset+int64(n), l.pending[n:], l.checked-n
	return l.line
}
