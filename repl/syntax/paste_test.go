package syntax_test

import (
	"strings"
	"testing"

	"kv/repl/syntax"
)

func TestQuotePasteLeavesCommands(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ before, pasted string }{
		{"", "put a 1\nput b 2\n"},
		{"get a; ", "put a 1\nput b 2"},
		{"ge", "t a\nget b"},
		{"put k ", "v -ttl 5\n"},
		{"put k ", "{\n\"a\": 1\n}\n"},
		{"put k ", "{\n\"a\": 1,\n}\n"}, // which QuoteJSON refuses
		{"put k {\n", "\"a\": 1\n}"},
		{"get k | ", "sort\nget b"},
		{"get k # ", "why\nget b"},
	} {
		if got := syntax.QuotePaste(c.before, c.pasted); got != c.pasted {
			t.Errorf("%q after %q becomes %q", c.pasted, c.before, got)
		}
	}
}

// FuzzQuotePaste: lines that are pasted as a value are that value, with or without quotes around them. Only JSON may
// be refused, and loses the white space around it.
func FuzzQuotePaste(f *testing.F) {
	for _, seed := range []string{
		"A=1\nB=2\n", "# it's\nexport A=\"$x\" ; b\\\n", "db:\n\thosts: [\"a\", 'b']\n",
		"[db]\nhost = 1\n", "\nx\ny", "a: [\n1,",
		"{\"a\":1}\n{\"a\":2}\n", "{\n\"it's\": \"$x\"\n}\n", "{{ x }}\ny", "-----BEGIN\nAA==\n", "x\n[\"'\"]",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, pasted string) {
		if !strings.Contains(strings.TrimRight(pasted, "\n"), "\n") {
			return
		}
		for _, quote := range []string{"", "'", `"`} {
			before, want := "put k "+quote, pasted
			inserted := syntax.QuotePaste(before, pasted)
			text, _, err := syntax.QuoteJSON(before + inserted + quote)
			if quote == "" && inserted == pasted {
				want = strings.Trim(pasted, " \t\r\n")
				if err != nil {
					continue
				}
			}
			statements, _ := syntax.Parse(text)
			if err != nil || len(statements) != 1 || len(statements[0].Words) != 3 {
				t.Fatalf("%q becomes %q: %v", pasted, text, err)
			}
			if got, err := statements[0].Words[2].Expand(nil); got != want || err != nil {
				t.Errorf("%q after %q is read as %q, %v", pasted, before, got, err)
			}
		}
	})
}
