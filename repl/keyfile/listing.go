package keyfile

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// listing describes a table from `list -o csv`. If the column "key" or "value" does not have the exact bytes, then
// key_base64 or value_base64 has them. Releases before 0.11 also wrote the columns key_hex and value_hex.
type listing struct {
	keyForm, valueForm form
	keys, values       int // how many were read; empty values do not count
}

// form says where the exact bytes of a key or a value are.
type form struct {
	isHex        bool
	base64Column int // -1 for none
}

// findListing looks for these columns in the header.
func (h *header) findListing() {
	formOf := func(column int, name string) form {
		return form{strings.EqualFold(h.titles[column], name+"_hex"), slices.Index(h.names, name+"_base64")}
	}
	h.keyForm, h.valueForm = formOf(h.key, "key"), formOf(h.value, "value")
}

func (l *listing) isListing() bool {
	plain := form{base64Column: -1}
	return l.keyForm != plain || l.valueForm != plain
}

// listedRow reads a row of a listing.
func (h *header) listedRow(s *source, line int, cells []string) error {
	key, err := h.keyForm.read(cells, h.key)
	if err != nil {
		return errorAt(line, "the key %v", err)
	}
	value, err := h.valueForm.read(cells, h.value)
	if err != nil {
		return errorAt(line, "the value %v", err)
	}
	h.keys, h.values = h.keys+1, h.values+min(1, len(value))
	return s.emit(line, string(key), value)
}

// read returns the exact bytes of the cell in a column. `list` puts an apostrophe before a cell that a spreadsheet
// would take for a formula, also before base64 that begins with +. A spreadsheet may drop that apostrophe.
func (f form) read(cells []string, column int) ([]byte, error) {
	text := cells[column]
	if f.isHex {
		data, err := hex.DecodeString(text)
		if err != nil {
			return nil, errors.New("is not hexadecimal, although the header says so")
		}
		return data, nil
	}
	if f.base64Column < 0 || f.base64Column >= len(cells) || cells[f.base64Column] == "" {
		return []byte(text), nil
	}
	data, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(cells[f.base64Column], "'"))
	switch {
	case err != nil:
		return nil, errors.New("is not base64, although the header says so")
	case text != "" && strings.TrimPrefix(text, "'") != string(data):
		return nil, fmt.Errorf("%.40q differs from its base64; empty the cell that is out of date", text)
	}
	return data, nil
}

// checkHasValues follows the last row. Like the output of etcdctl, a listing cannot tell empty values from none.
func (l *listing) checkHasValues() error {
	if l.keys > 1 && l.values == 0 {
		return errors.New("no key has a value, as in the output of `list -keys-only`; " +
			"if the values are empty, import the output of `export`")
	}
	return nil
}
