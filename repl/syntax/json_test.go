package syntax

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// typedWords returns the words of all statements of a text as a person means it, with ; between two statements.
func typedWords(t *testing.T, text string) []string {
	t.Helper()
	quoted, open, err := QuoteJSON(text)
	if open || err != nil {
		t.Fatalf("QuoteJSON(%q): open %t, %v", text, open, err)
	}
	statements, err := Parse(quoted)
	if err != nil {
		t.Fatalf("%q becomes %q: %v", text, quoted, err)
	}
	var words []string
	for _, s := range statements {
		for _, w := range s.Words {
			expanded, _ := w.Expand(func(name string) (string, error) { return "<" + name + ">", nil })
			words = append(words, expanded)
		}
		words = append(words, ";")
	}
	return words[:len(words)-1]
}

const pasted = "{\r\n\t\"a\": \"it's; # $x ${ | > \\\" \\\\\",\n\n\t\"b\": [1.0, {}]\n}"

func TestQuoteJSON(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"put k " + pasted + " -ttl 5\nget k": {"put", "k", pasted, "-ttl", "5", ";", "get", "k"},
		"put k '" + pasted + "'":             {"put", "k", pasted},
		`put k "` + pasted + `"; get k`:      {"put", "k", pasted, ";", "get", "k"},
		"put k [\n1,\n\"a b\"\n]":            {"put", "k", "[\n1,\n\"a b\"\n]"},
		`txn 'put k {"a":"b"}; get k'`:       {"txn", `put k {"a":"b"}; get k`},
		`txn "put k '{"a":"b"}'"`:            {"txn", `put k '{"a":"b"}'`},
		`txn 'put k '{"a":"b"}''`:            {"txn", `put k {"a":"b"}`},
		`get k | jq {"a":1}; put k {"a":1}`:  {"get", "k", "|", "jq", "{a:1}", ";", "put", "k", `{"a":1}`},
		// What has a meaning in the shell keeps it.
		`put k '{"a":"'$x'"}'`:      {"put", "k", `{"a":"<x>"}`},
		`put k "{\"a\":\"$x\"}"`:    {"put", "k", `{"a":"<x>"}`},
		`put k '{"a":"it'\''s"}'`:   {"put", "k", `{"a":"it's"}`},
		`put '["' '"]'`:             {"put", `["`, `"]`},
		`put k '{"a'`:               {"put", "k", `{"a`},
		`put k '{'`:                 {"put", "k", "{"},
		"put k '{\n\"a\": 1,\n}'":   {"put", "k", "{\n\"a\": 1,\n}"},
		"get k # [\nget [::1]:80":   {"get", "k", ";", "get", "[::1]:80"},
		"get [a-z\nget {name}/a [b": {"get", "[a-z", ";", "get", "{name}/a", "[b"},
	} {
		if got := typedWords(t, text); !slices.Equal(got, want) {
			t.Errorf("%q reads as %q, want %q", text, got, want)
		}
	}
}

// Lines of broken JSON never run as commands.
func TestQuoteJSONRefuses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text, err string
		open      bool
	}{
		{"put k {", "not closed", true},
		{"put k '{\n\"a\": \"it's\",", "not closed", true},
		{"put k {\n\"a\": 1,\n}\nget k", "in its line 3: invalid character '}'", false},
		{"put k {\n// why\n\"a\": \"}\"", "in its line 2", true},
		{"put k {\n\"a\": \"b,\n\"c\": 1\n}", "in its line 2", false},
		{"put k {a: 1,", "in its line 1", true},
		{"put k {\n},", "a blank must follow", false},
		{"put k\n{\n}", "needs a command", false},
	} {
		quoted, open, err := QuoteJSON(c.text)
		if quoted != c.text || open != c.open || err == nil || !strings.Contains(err.Error(), c.err) {
			t.Errorf("QuoteJSON(%q) = %q, %t, %v", c.text, quoted, open, err)
		}
	}
}

// FuzzQuoteJSON: JSON is one word, and open after each of its lines. Words in quotes, and texts without a bracket, keep
// their meaning.
func FuzzQuoteJSON(f *testing.F) {
	for _, seed := range []string{pasted, `["a b"]`, "[\n[\n]\n]", `["' '"]`, `["' "]`, `x [" `, "{a,\n", `# [`, `a '[' "{`} {
		f.Add(seed, `"] it's`)
	}
	f.Fuzz(func(t *testing.T, text, other string) {
		quoted, open, err := QuoteJSON(text)
		if open && err == nil || (err != nil || !strings.ContainsAny(text, "{[")) && quoted != text {
			t.Fatalf("QuoteJSON(%q) = %q, %t, %v", text, quoted, open, err)
		}
		if a, b := Quote(text+" "), Quote(other+" "); !reflect.DeepEqual(typedWords(t, "put "+a+" "+b), []string{"put", text + " ", other + " "}) {
			t.Fatalf("put %s %s changes its meaning", a, b)
		}
		if !json.Valid([]byte(text)) || !strings.ContainsAny(text[:1], "{[") || strings.TrimSpace(text) != text {
			return
		}
		if got := typedWords(t, "put k "+text+"; get k"); !slices.Equal(got, []string{"put", "k", text, ";", "get", "k"}) {
			t.Fatalf("%q reads as %q", text, got)
		}
		for i := range text {
			if text[i] != '\n' {
				continue
			}
			if _, open, _ := QuoteJSON("put k " + text[:i]); !open {
				t.Fatalf("%q is not open", text[:i])
			}
		}
	})
}
