package print

import (
	"strings"
	"testing"
)

type shownValue struct{ Value Bytes }

func (v shownValue) Text() string                            { return Visible(string(v.Value)) }
func (v shownValue) TextWith(show func(Bytes) string) string { return show(v.Value) }
func (v shownValue) Plain() string                           { return string(v.Value) }

// TestDocuments: only a table on a terminal lays out JSON, and changes nothing but white space.
func TestDocuments(t *testing.T) {
	t.Parallel()
	const stored = `{"b":1.10,"b":["\u001b<",1e400]}`
	for _, c := range []struct {
		p           Printer
		value, want string
	}{
		{Printer{Format: Table, Terminal: true}, stored, "{\n  \"b\": 1.10,\n  \"b\": [\n    \"\\u001b<\",\n    1e400\n  ]\n}"},
		{Printer{Format: Table, Terminal: true, Color: true}, "[\"\u009b\x7f\"]", "[\n  " + stringColor.Sprint(`"\xc2\x9b\x7f"`) + "\n]"},
		{Printer{Format: Table, Terminal: true}, "[\"\x1b[2J\"]", `["\x1b[2J"]`},
		{Printer{Format: Table, Terminal: true}, ` 12 `, ` 12 `},
		{Printer{Format: Table}, stored, stored},
		{Printer{Format: Plain, Terminal: true}, stored, stored},
		{Printer{Format: Unquoted, Terminal: true}, stored, stored},
	} {
		var out strings.Builder
		c.p.Out = &out
		if err := c.p.Value(shownValue{Bytes(c.value)}, 0); err != nil || out.String() != c.want+"\n" {
			t.Errorf("%s shows %q as %q, %v", c.p.Format, c.value, &out, err)
		}
	}
}
