package paste

import (
	"testing"

	"kv/repl/syntax"
)

// FuzzWord: the prompt reads the word back. Package words tests that sh does.
func FuzzWord(f *testing.F) {
	for _, word := range []string{"", "a/b", "R&D", "it's", `"$x" \; #`, "|", "größe", "a\n\xff"} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		statements, err := syntax.Parse("get " + Word(word))
		if err != nil || len(statements) != 1 || len(statements[0].Words) != 2 || statements[0].Words[1].Text != word {
			t.Errorf("%q is quoted as %s, and read as %+v, %v", word, Word(word), statements, err)
		}
	})
}
