package print

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
)

// This file recognizes values that are a JSON object or array, and lays them out. It changes only the white space
// between tokens: numbers, escapes, the order of keys and duplicate keys stay as they are.

const (
	blanks      = " \t\r\n"
	punctuation = "{}[],:"
	// deepest is the deepest nesting that is indented. The blanks of a text grow with its length times its depth.
	deepest = 64
)

// IsJSON reports whether a text is one valid JSON object or array.
func IsJSON(text []byte) bool {
	text = bytes.TrimLeft(text, blanks)
	return len(text) > 0 && (text[0] == '{' || text[0] == '[') && json.Valid(text)
}

// CheckJSON returns an error that says where a text stops being JSON, nil if it is valid.
func CheckJSON(text []byte) error {
	err := json.Unmarshal(text, new(json.RawMessage))
	if wrong, ok := errors.AsType[*json.SyntaxError](err); ok {
		before := text[:max(0, wrong.Offset-1)]
		return fmt.Errorf("line %d: %w", 1+bytes.Count(before, []byte("\n")), err)
	}
	return err
}

// JSONTokens splits JSON into strings with their quotes, other values, and single characters of punctuation and white
// space.
func JSONTokens(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for rest := text; rest != ""; {
			n := tokenLength(rest)
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func tokenLength(text string) int {
	if text[0] != '"' {
		if n := strings.IndexAny(text, blanks+punctuation+`"`); n >= 0 {
			return max(n, 1)
		}
		return len(text)
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

// nesting returns how deeply the brackets of a document are nested.
func nesting(text []byte) (most int) {
	depth := 0
	for token := range JSONTokens(string(text)) {
		switch token {
		case "{", "[":
			depth++
		case "}", "]":
			depth--
		}
		most = max(most, depth)
	}
	return most
}

// IndentJSON returns a document with one element per line, without a newline at its end. It returns false for any other
// text, and for a document that is nested too deeply.
func IndentJSON(text []byte) ([]byte, bool) {
	if !IsJSON(text) || nesting(text) > deepest {
		return nil, false
	}
	var b bytes.Buffer
	err := json.Indent(&b, bytes.Trim(text, blanks), "", "  ")
	return b.Bytes(), err == nil
}

// UnfoldJSON indents a document of one line for an editor. fold puts valid JSON on one line again, in the style of the
// original, so that only what was edited differs. A text that could not be restored exactly is left as it is.
func UnfoldJSON(text []byte) (unfolded []byte, fold func([]byte) []byte) {
	if indented, ok := IndentJSON(text); ok {
		end := text[len(bytes.TrimRight(text, blanks)):]
		for _, gap := range []string{"", " "} {
			fold := func(edited []byte) []byte {
				if !IsJSON(edited) {
					return edited
				}
				return append(oneLine(edited, gap), end...)
			}
			if bytes.Equal(fold(indented), text) {
				return indented, fold
			}
		}
	}
	return text, func(edited []byte) []byte { return edited }
}

// oneLine returns a document whose only white space is gap after each comma and colon.
func oneLine(text []byte, gap string) (line []byte) {
	for token := range JSONTokens(string(text)) {
		if !strings.Contains(blanks, token) {
			line = append(line, token...)
		}
		if token == "," || token == ":" {
			line = append(line, gap...)
		}
	}
	return line
}
