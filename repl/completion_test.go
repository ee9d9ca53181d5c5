package repl

import (
	"testing"

	"kv/repl/syntax"
)

// TestCompletionQuotes: what the editor inserts, which is what all tails share.
func TestCompletionQuotes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		typed string
		words []string
		want  string
	}{
		{"get u", []string{"users/"}, "sers/"},
		{"get 't", []string{"two words/"}, "wo words/"},
		{"get a", []string{"a", "a/"}, ""},
		{"get a", []string{"ab c", "ab#c"}, "b"},
		{"get a", []string{"a c", "a#c"}, ""},
		{"get a", []string{"abc", "ab\xff"}, "b"},
		{"get a", []string{"a\xfe", "a\xff"}, ""},
		{"get a", []string{"a\xff1", "a\xff2"}, `"\xff"`},
		{"get a", []string{"a\xff"}, `"\xff" `},
		{"get 'i", []string{"it's/"}, `'"t's/"'`},
		{"get a", []string{"aä", "aö"}, ""},
	} {
		var lexer syntax.Lexer
		lexer.Feed(c.typed)
		if got := shared(completion(&lexer, c.words).Tails); got != c.want {
			t.Errorf("%s with %q: Tab inserts %q, want %q", c.typed, c.words, got, c.want)
		}
	}
}
