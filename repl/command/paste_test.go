//go:build slow

package command

import (
	"testing"

	"kv/repl/syntax"
)

// FuzzWord: the prompt reads the word back. TestRandomNames in cmd/kv pastes it into other shells.
func FuzzWord(f *testing.F) {
	for _, word := range []string{"", "a/b", "R&D", "it's", `"$x" \; #`, "|", "größe", "a\n\xff"} {
		f.Add(word)
	}
	f.Add("é\u200d")
	f.Add("\u00a0`!")
	f.Fuzz(func(t *testing.T, word string) {
		statements, err := syntax.Parse("get " + PasteWord(word))
		if err != nil || len(statements) != 1 || len(statements[0].Words) != 2 || statements[0].Words[1].Text != word {
			t.Errorf("%q is quoted as %s, and read as %+v, %v", word, PasteWord(word), statements, err)
		}
	})
}

func TestLine(t *testing.T) {
	for word, want := range map[string]string{"a b": "'a b' -prefix", "-a=b c": "-prefix -- '-a=b c'"} {
		if got := PasteLine("", []string{word}, []string{"-prefix"}); got != want {
			t.Errorf("%q becomes %s, want %s", word, got, want)
		}
	}
}
