package script

import (
	"strings"
	"testing"
)

func TestEachNameHasOneWord(t *testing.T) {
	for _, w := range glossary {
		for _, name := range strings.FieldsFunc(w.Name+","+w.also, func(r rune) bool { return r == ',' }) {
			if found, _ := findTerm(name).(Term); found.Name != w.Name {
				t.Errorf("%q is explained by %q, not by %q", name, found.Name, w.Name)
			}
		}
	}
	for _, name := range []string{"", "s", "-", "nonsense"} {
		if w, ok := findTerm(name).(Term); ok {
			t.Errorf("%q finds %q", name, w.Name)
		}
	}
}
