package textfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/text/transform"
)

// ErrNotText is wrapped by the error for a file that cannot be decoded. That error says what the file is.
var ErrNotText = errors.New("the file is not text")

// strict is a decoder that stops at a NUL, and at the U+FFFD that a decoder writes in place of damaged text.
type strict struct {
	transform.Transformer
	head  []byte // the first bytes of the file, for errors
	lines int    // that have ended
}

// Transform implements transform.Transformer.
func (s *strict) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	const headBytes = 8
	written, read, err = s.Transformer.Transform(dst, src, atEOF)
	s.head = append(s.head, src[:min(read, headBytes-len(s.head))]...)
	text, _, hasNUL := bytes.Cut(dst[:written], []byte{0})
	isDamaged := false
	if !bytes.HasSuffix(src[:read], dst[:written]) { // UTF-8 is passed on, and may have U+FFFD like any character
		text, _, isDamaged = bytes.Cut(text, []byte("\ufffd"))
	}
	s.lines += bytes.Count(text, []byte("\n"))
	switch {
	case isDamaged:
		err = fmt.Errorf("%w: line %d has a character that is not valid in the file's encoding", ErrNotText, s.lines+1)
	case hasNUL:
		const advice = "as in UTF-16 without a byte order mark; save the whole file as UTF-8"
		err = cmp.Or(Identify(s.head), fmt.Errorf("%w: line %d has a NUL byte, %s", ErrNotText, s.lines+1, advice))
	}
	return len(text), read, err
}

// notText has the first bytes of files that are mistaken for text.
var notText = []struct{ magic, what string }{
	{"\xff\xfe\x00\x00", "it is in UTF-32; save it as UTF-8"},
	{"\x00\x00\xfe\xff", "it is in UTF-32; save it as UTF-8"},
	{"\x1f\x8b", "it is compressed with gzip; unpack it first"},
	{"\x28\xb5\x2f\xfd", "it is compressed with zstd; unpack it first"},
	{"PK\x03\x04", "it is a ZIP archive or a document such as .xlsx; unpack it, or save it as text or CSV"},
	{"\xd0\xcf\x11\xe0", "it is a document such as .xls; save it as text or CSV"},
	{`{\rtf`, "it is rich text (RTF); save it as plain text"},
}

// Identify returns an ErrNotText that says what a file with these first bytes is, or nil if that is not known. It is
// for the error about a file that could not be read, and never decides how a file is read.
func Identify(head []byte) error {
	for _, kind := range notText {
		if strings.HasPrefix(string(head), kind.magic) {
			return fmt.Errorf("%w: %s", ErrNotText, kind.what)
		}
	}
	return nil
}
