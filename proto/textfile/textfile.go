// Package textfile reads text files as editors, spreadsheets and Windows save them. Scripts, lessons, backups,
// credentials, tokens and imports are all read through it, so their parsers know only UTF-8 and "\n".
//
// A byte order mark is dropped, UTF-16 is decoded, and CRLF becomes LF. A CR alone ends a line only in a file
// whose first line ends with one; elsewhere it may be part of a value. Bytes that are not UTF-8 are passed on:
// the caller knows whether they are data or a mistake.
//
// Credentials, keys and secrets may come through a pipe; see HoldPipes.
package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

// ErrNotText is wrapped by the error for a file that cannot be decoded. That error says what the file is.
var ErrNotText = errors.New("the file is not text in UTF-8 or UTF-16")

// NewReader returns the text of r. It returns lines as they arrive, so r may be a pipe that a person writes to.
func NewReader(r io.Reader) io.Reader { return &reader{source: r} }

// Decode returns the text of a whole file. Errors: ErrNotText.
func Decode(data []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(data))) }

// ReadFile returns the text of the file with a name. Errors: ErrNotText and those of os.ReadFile.
func ReadFile(name string) ([]byte, error) {
	data, err := readBytes(name)
	if err != nil {
		return nil, err
	}
	if data, err = Decode(data); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// reader looks at its source only in the first Read, which is where callers expect to wait.
type reader struct {
	source io.Reader
	text   io.Reader // nil before the first Read
	err    error     // of the look at the beginning
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil && r.err == nil {
		var decoded io.Reader
		decoded, r.err = decode(bufio.NewReader(r.source))
		r.text = transform.NewReader(decoded, new(lineEnds))
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.text.Read(p)
}

const byteOrderMark = "\ufeff"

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

// decode returns a file as UTF-8 without a byte order mark.
func decode(in *bufio.Reader) (io.Reader, error) {
	var failed error
	begins := func(magic string) bool { // it waits for no more bytes than it needs to decide
		for n := 1; n <= len(magic) && failed == nil; n++ {
			head, err := in.Peek(n)
			if !errors.Is(err, io.EOF) {
				failed = err
			}
			if string(head) != magic[:n] {
				return false
			}
		}
		return failed == nil
	}
	skip := func(mark string) bool {
		found := begins(mark)
		if found {
			_, _ = in.Discard(len(mark)) // they are in the buffer
		}
		return found
	}
	for _, kind := range notText {
		if begins(kind.magic) {
			return nil, fmt.Errorf("%w: %s", ErrNotText, kind.what)
		}
	}
	for skip(byteOrderMark) { // a program that does not know the mark keeps it, and adds its own
	}
	head, _ := in.Peek(min(2, in.Buffered()))
	half := len(head) == 2 && (head[0] == 0) != (head[1] == 0) // an ASCII character in UTF-16 without a mark
	switch {
	case half && head[1] == 0, skip("\xff\xfe"):
		return transform.NewReader(in, fromUTF16{order: binary.LittleEndian}), nil
	case half, skip("\xfe\xff"):
		return transform.NewReader(in, fromUTF16{order: binary.BigEndian}), nil
	}
	return in, failed
}

// fromUTF16 decodes UTF-16. Unlike the decoder of golang.org/x/text it reports damage instead of replacing it.
type fromUTF16 struct {
	transform.NopResetter
	order binary.ByteOrder
}

var errUTF16 = fmt.Errorf("%w: it begins as UTF-16, but has an incomplete character", ErrNotText)

// Transform implements transform.Transformer.
func (u fromUTF16) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	for read+2 <= len(src) {
		r, size := rune(u.order.Uint16(src[read:])), 2
		if utf16.IsSurrogate(r) {
			if read+4 > len(src) {
				break
			}
			if r, size = utf16.DecodeRune(r, rune(u.order.Uint16(src[read+2:]))), 4; r == utf8.RuneError {
				return written, read, errUTF16
			}
		}
		if written+utf8.RuneLen(r) > len(dst) {
			return written, read, transform.ErrShortDst
		}
		written += utf8.EncodeRune(dst[written:], r)
		read += size
	}
	switch {
	case read == len(src):
		return written, read, nil
	case atEOF:
		return written, read, errUTF16
	default:
		return written, read, transform.ErrShortSrc
	}
}

// lineEnds turns the ends of lines into LF.
type lineEnds struct {
	transform.NopResetter
	known  bool // the first line has ended
	cr     bool // with a CR alone
	quoted bool // the first line has a quotation mark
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
		case len(rest) == 1 && !atEOF:
			return written, read, transform.ErrShortSrc
		case len(rest) > 1 && rest[1] == '\n':
			read++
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
