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
	line    int          // of offset
	offset  int64        // the parser has finished what comes before
	pending bytes.Buffer // was read, from offset on
	checked int          // bytes of pending that are UTF-8
	last    int          // the line in which pending ends
	escapes int          // backslashes in pending
	err     error
}

func (s *source) newLines(first int) *lines { return &lines{source: s, line: first, last: first} }

// Read implements io.Reader.
func (l *lines) Read(p []byte) (int, error) {
	if l.err != nil {
		return 0, l.err
	}
	if l.pending.Len() > min(maxRecord+5*l.escapes, maxEscaped) || l.last-l.line > maxLines {
		l.err = limitAt(l.line, "no key ends within %d MiB or 5 million lines; is a quote not closed?", maxRecord>>20)
		return 0, l.err
	}
	n, err := l.in.Read(p)
	l.pending.Write(p[:n])
	l.last += bytes.Count(p[:n], []byte("\n"))
	l.escapes += bytes.Count(p[:n], []byte(`\`))
	pending := l.pending.Bytes()
	text := pending[l.checked:]
	l.hasMark = l.hasMark || bytes.Contains(text, []byte(textfile.ByteOrderMark))
	l.checked += validPrefix(text)
	if rest := pending[l.checked:]; len(rest) > 0 && (err == io.EOF || utf8.FullRune(rest)) {
		l.err = errNotUTF8(l.line+bytes.Count(pending[:l.checked], []byte("\n")), rest[0])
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
	done := l.pending.Next(min(max(0, int(offset-l.offset)), l.checked))
	l.line += bytes.Count(done, []byte("\n"))
	l.escapes -= bytes.Count(done, []byte(`\`))
	l.offset, l.checked = l.offset+int64(len(done)), l.checked-len(done)
	return l.line
}
