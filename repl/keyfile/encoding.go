package keyfile

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/htmlindex"

	"kv/internal/textfile"
)

// ParseEncoding returns the Options.Encoding for the name of an encoding.
func ParseEncoding(name string) (string, error) {
	e, err := htmlindex.Get(name)
	if err != nil {
		return "", errors.New("not the name of an encoding, such as windows-1252, utf-16le or shift_jis")
	}
	canonical, err := htmlindex.Name(e)
	if strings.HasPrefix(canonical, "utf-") && !strings.EqualFold(name, canonical) {
		return "", err // a name such as utf-16 does not tell the order of the bytes, so only a mark can
	}
	return canonical, err
}

// decode returns the text of a file. name is Options.Encoding.
func decode(file io.Reader, name string) io.Reader {
	named, err := htmlindex.Get(name)
	if err != nil || name == "utf-8" { // the parsers check UTF-8, and tell the line
		return textfile.NewReader(file)
	}
	return textfile.NewReaderIn(file, named)
}

// askForEncoding adds -encoding to the error about UTF-16 without a byte order mark. signature is the first bytes of
// the file.
func askForEncoding(err error, signature []byte) error {
	if !errors.Is(err, textfile.ErrNotText) || len(signature) < 2 || signature[0] >= 0xef { // as in each mark
		return err
	}
	flag := "-encoding utf-16le"
	switch {
	case signature[0] == 0:
		flag = "-encoding utf-16be"
	case signature[1] != 0: // the file does not begin with ASCII in UTF-16, so its encoding is unknown
		return fmt.Errorf("%w, or name its encoding with -encoding", err)
	}
	return askFor(fmt.Errorf("%w, or name its encoding, as in %s", err, flag), flag)
}

func errNotUTF8(line int, b byte) error {
	const flag = "-encoding windows-1252"
	err := errorAt(line, "byte 0x%02x is not UTF-8; save the file as UTF-8, or name its encoding, as in %s", b, flag)
	return askFor(err, flag)
}

// errMark is the error for a byte order mark in a key, or in a value without quotes. Package textfile has dropped
// those at the beginning of a line.
func errMark(line int) error {
	return errorAt(line, "the line has an invisible byte order mark (U+FEFF); remove it. "+
		"If files were joined here, end each of them with a newline")
}
