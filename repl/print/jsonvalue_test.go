package print

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestUnfoldKeepsTheStyle(t *testing.T) {
	t.Parallel()
	for text, indents := range map[string]bool{
		`{"b":1.10,"a":"\u00e9, :","a":[false,{}]}`: true,
		`{"b": 1e400, "a": [false, "x"]}` + "\n":    true,
		`{ "a" :false}`:                             false,
		"{\n\t\"a\": false\n}":                      false,
		`{"a":false`:                                false,
		strings.Repeat("[", 99) + "false" + strings.Repeat("]", 99): false,
	} {
		unfolded, fold := UnfoldJSON([]byte(text))
		got := fold(bytes.Replace(unfolded, []byte("false"), []byte("true"), 1))
		if string(got) != strings.Replace(text, "false", "true", 1) || (string(unfolded) != text) != indents {
			t.Errorf("%s is edited as %s and stored as %s", text, unfolded, got)
		}
	}
}

func TestCheckNamesTheLine(t *testing.T) {
	t.Parallel()
	if err := CheckJSON([]byte("{\n\"a\": 1\n\"b\": 2\n}")); err == nil || !strings.HasPrefix(err.Error(), "line 3: ") {
		t.Error(err)
	}
}

// FuzzLayout: only the white space between tokens changes, and an edit without a change stores the same bytes.
func FuzzLayout(f *testing.F) {
	for _, seed := range []string{`{"a":"\\","a":[1.0,"\" ,"]}`, ` [ ] `, `{"a": 1}` + "\r\n", `"\`, "[\"\xff\"]"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if unfolded, fold := UnfoldJSON(text); !bytes.Equal(fold(unfolded), text) {
			t.Fatalf("%q becomes %q", text, fold(unfolded))
		}
		if indented, ok := IndentJSON(text); ok {
			var want bytes.Buffer
			if err := json.Compact(&want, text); err != nil || !bytes.Equal(oneLine(indented, ""), want.Bytes()) {
				t.Fatalf("%q is indented as %q, %v", text, indented, err)
			}
		}
	})
}
