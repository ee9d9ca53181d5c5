package keyfile

import (
	"bytes"
	"strings"
)

// A table may have a comment, a subtitle or a footer below its header. If such a line has the separator, it is also a
// valid row: "# of workers,4" may be meant as a key. So the line is neither imported nor left out, but refused.

// remarks finds these lines.
type remarks struct {
	separator rune
	padded    bool // a space follows each separator
	hasKeys   bool
	hasPhrase bool  // a row above begins with several words, so that is usual in this table
	belowGap  bool  // the row above is empty
	footer    error // for the last rows, if they look like a footer
}

// isLabel reports whether a word may begin a footer.
func isLabel(word string) bool {
	return strings.HasSuffix(word, ":") || strings.EqualFold(word, "total") || strings.EqualFold(word, "sum")
}

// check takes the next row. text begins with the empty lines above it, and goes on with the row as it is written.
func (r *remarks) check(line int, cells []string, text []byte) error {
	if allBlank(cells) {
		r.belowGap = true
		return nil
	}
	belowGap := r.belowGap || text[0] == '\n'
	text = bytes.TrimLeft(text, "\n")
	isPhrase := strings.Contains(strings.TrimSpace(cells[0]), " ")
	isText := isPhrase || isLabel(cells[0])
	standsOut := isText && r.hasKeys && !r.hasPhrase
	r.hasKeys, r.hasPhrase, r.belowGap = true, r.hasPhrase || isPhrase, false
	switch {
	case text[0] == '#' && (isPhrase || r.isProse(text)):
		return errorAt(line, "this may be a comment or a key; delete the line, or put its first cell in quotes")
	case !isText:
		r.footer = nil
	case !standsOut, r.footer != nil:
	case belowGap && allBlank(cells[1:]):
		return errorAt(line, "this may be a title or a key; delete the line, or the empty row above it")
	case belowGap:
		r.footer = errorAt(line, "this may be a footer or a key; delete the line, or the empty row above it")
	case r.isProse(text):
		r.footer = errorAt(line, "this may be a footer or a key; delete the line, or put its first cell in quotes")
	}
	return nil
}

// isProse reports whether a row has no quotes at its beginning, and a space after its first separator.
func (r *remarks) isProse(text []byte) bool {
	row, _, _ := bytes.Cut(text, []byte("\n"))
	_, rest, _ := bytes.Cut(row, []byte{byte(r.separator)})
	return !r.padded && text[0] != '"' && bytes.HasPrefix(rest, []byte(" "))
}
