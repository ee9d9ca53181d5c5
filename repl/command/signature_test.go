//go:build slow

package command

import (
	"slices"
	"strings"
	"testing"
)

func TestParseSignature(t *testing.T) {
	t.Parallel()
	type facts struct {
		counted             int
		repeats, wraps, bar bool
	}
	for text, want := range map[string]facts{
		"":                         {},
		"KEY [VALUE]":              {counted: 2},
		"[COMMAND [NAME]]":         {counted: 2},
		"[on|off]":                 {counted: 1},
		"NODE… | NODE…":            {counted: 2, repeats: true, bar: true},
		"TIME COMMAND…":            {counted: 2, repeats: true, wraps: true},
		"[NAME] [VALUE|=COMMAND…]": {counted: 2, repeats: true, wraps: true},
	} {
		s := ParseSignature(text)
		if got := (facts{len(s.Counted()), s.repeats(), s.Wraps(), s.hasBar()}); got != want {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
	if p := ParseSignature("FILE [KEY…]")[1]; p.Name != Key || !p.Optional || !p.Repeated {
		t.Errorf("[KEY…] is %+v", p)
	}
}

// FuzzParse: the usage shows a signature as it was declared, and no name keeps a mark of the grammar at its ends.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"", "KEY [VALUE]", "NODE… | NODE…", "[COMMAND [NAME]]", "[]…", "\xff["} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s := ParseSignature(text)
		if !slices.Equal(s.Words(), strings.Fields(text)) {
			t.Errorf("%q is shown as %q", text, s.Words())
		}
		if s.Wraps() && !s.repeats() {
			t.Errorf("%q wraps a command of limited length", text)
		}
		for _, p := range s {
			if strings.HasPrefix(p.Name, "[") || strings.HasSuffix(p.Name, "]") || strings.HasSuffix(p.Name, ellipsis) {
				t.Errorf("%q has the name %q", text, p.Name)
			}
		}
	})
}
