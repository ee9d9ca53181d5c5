// Package textfile reads text files as editors, spreadsheets and Windows save them. Scripts, lessons, backups,
// credentials, tokens and imports are all read through it, so their parsers know only UTF-8 and "\n".
//
// No encoding is guessed. A file is in UTF-16 if it begins with the byte order mark of UTF-16. Otherwise its bytes are
// passed on, and the caller refuses those that are not UTF-8. A text has no NUL.
//
// CRLF becomes LF. A CR alone ends a line only in a file whose first line ends with one; elsewhere it may be part of a
// value. A byte order mark at the beginning of a line is dropped.
//
// Credentials, keys and secrets may come through a pipe; see HoldPipes.
package textfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r. It returns lines as they arrive, so r may be a pipe that a person writes to.
// Errors of its Read: ErrNotText and those of r.
func NewReader(r io.Reader) io.Reader { return NewReaderIn(r, encoding.Nop) }

// NewReaderIn is NewReader for a file whose encoding the user has named. A byte order mark overrules that encoding.
func NewReaderIn(r io.Reader, named encoding.Encoding) io.Reader {
	decoder := &strict{Transformer: unicode.BOMOverride(named.NewDecoder())}
	return transform.NewReader(transform.NewReader(r, decoder), new(lines))
}

// Decode returns the text of a whole file. Errors: ErrNotText.
func Decode(data []byte) ([]byte, error) { return io.ReadAll(NewReader(bytes.NewReader(data))) }

// ReadFile returns the text of the file with a name. Errors: ErrNotText and those of safefile.ReadFile.
func ReadFile(name string) ([]byte, error) {
	data, err := ReadBytes(name)
	if err != nil {
		return nil, err
	}
	if data, err = Decode(data); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// Interruptible is a Reader that does not wait after its Context has ended. The read goes on, so its buffer is lost.
type Interruptible struct {
	context.Context
	io.Reader
}

// Read implements io.Reader.
func (i Interruptible) Read(b []byte) (int, error) {
	n, ended := 0, make(chan error, 1)
	go func() {
		var err error
		n, err = i.Reader.Read(b)
		ended <- err
	}()
	select {
	case err := <-ended:
		return n, err
	case <-i.Done():
		return 0, errors.New("interrupted")
	}
}
