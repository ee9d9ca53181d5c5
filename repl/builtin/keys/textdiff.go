package keys

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"
)

// This file shows how two values differ, line by line.

// mostIndents bounds the levels of indentation in all lines of a document, which grow with the square of its depth.
const mostIndents = 4 << 20

// IsText reports whether a value has lines to compare.
func IsText(value []byte) bool { return utf8.Valid(value) && bytes.IndexByte(value, 0) < 0 }

// Hunks returns the hunks of a unified diff of two texts, each line with its newline; "" if they are equal. If both are
// JSON and one is on a single line, they are compared with a field on each line.
//
// The library is that of gopls. It searches for about 100 edits, and beyond that replaces more lines than necessary, so
// its time grows only with the length of the texts.
func Hunks(from, to []byte) string {
	if isOneLine(from) || isOneLine(to) {
		if a, b := indented(from), indented(to); a != nil && b != nil && !bytes.Equal(a, b) {
			from, to = a, b
		}
	}
	// Few values end with a newline, and each of the others would get a remark. One that differs shows as an empty line.
	diff := udiff.Unified("", "", string(from)+"\n", string(to)+"\n")
	return strings.TrimPrefix(diff, "--- \n+++ \n")
}

func isOneLine(text []byte) bool { return !bytes.ContainsRune(bytes.TrimSpace(text), '\n') }

// indented returns JSON with a field on each line; nil for other text, and if that would be too long.
func indented(text []byte) []byte {
	in := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for indents := 0; ; indents += in.StackDepth() {
		_, err := in.ReadToken()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil || indents > mostIndents {
			return nil
		}
	}
	var out bytes.Buffer
	if json.Indent(&out, bytes.TrimSpace(text), "", "  ") != nil {
		return nil
	}
	return out.Bytes()
}
