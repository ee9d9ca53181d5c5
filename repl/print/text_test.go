package print

import (
	"slices"
	"strings"
	"testing"
)

func TestWrap(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text          string
		width, indent int
		want          string
	}{
		{"a short text", 0, 0, "a short text"},
		{"a short text", 12, 2, "a short text"},
		{"a short text", 11, 2, "a short\n  text"},
		{"12:00  n1 was elected", 16, 7, "12:00  n1 was\n       elected"},
		{"anunbreakableword and more", 10, 2, "anunbreakableword\n  and more"},
		{"\x1b[1mn1\x1b[0m leads", 8, 0, "\x1b[1mn1\x1b[0m leads"},
		{"after 20 ms", 8, 0, "after\n20 ms"},
		{" 20 ms ago", 5, 0, " 20\nms\nago"},
		{"  20 ms ago", 7, 2, "  20 ms\n  ago"},
		{"disk  of kv-0.example.org", 18, 6, "disk  of\n  kv-0.example.org"},
		{"see `help get` now", 12, 0, "see\n`help get`\nnow"},
		{"see `help get -stale`", 12, 0, "see `help\nget -stale`"},
		{"see `list a/b/c/d/e` now", 12, 0, "see\n`list a/b/c/d/e`\nnow"},
		{"see `list 'a` b  c'\\''d` e'` now", 12, 0, "see\n`list 'a` b  c'\\''d` e'`\nnow"},
		{"see `kv delete my key`", 12, 0, "see\n`kv delete my key`"},
		{"revision 5  leader n1", 12, 0, "revision 5\nleader n1"},
		{"at 127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082", 34, 0, "at\n127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082"},
		{"g kv-0.kv-headless.produ", 21, 20, "g\nkv-0.kv-headless.produ"},
		{"日本 語", 5, 0, "日本\n語"},
	} {
		if got := Wrap(c.text, c.width, c.indent); got != c.want {
			t.Errorf("Wrap(%q, %d, %d) = %q, want %q", c.text, c.width, c.indent, got, c.want)
		}
	}
}

func TestParagraphs(t *testing.T) {
	const text = "1/4  All changes go through the\n     leader.\n     put a 1\n"
	for width, want := range map[int]string{
		0:  text,
		40: text,
		28: "1/4  All changes go through\n     the leader.\n     put a 1\n",
	} {
		if got := Paragraphs(text).Draw(width); got != want {
			t.Errorf("in %d columns:\n%s", width, got)
		}
	}
}

// FuzzWrap: Wrap changes only blanks, and a line that is too long has a single word.
func FuzzWrap(f *testing.F) {
	f.Add("node-9091 and node-9092 refuse connections; see `help recover`.", uint8(20), uint8(4))
	f.Add("warning  kv-0.kv-headless.production.svc.cluster.local  1 2 3 4 5 6 7 8 9", uint8(50), uint8(20))
	f.Add("g kv-0.kv-headless.produ", uint8(21), uint8(20))
	f.Add(" 000 0000000000000000", uint8(20), uint8(0))
	f.Fuzz(func(t *testing.T, text string, width, indent uint8) {
		unusual := func(r rune) bool { return r < ' ' || r > '~' }
		if indent >= width || strings.ContainsFunc(text, unusual) {
			return
		}
		wrapped := Wrap(text, int(width), int(indent))
		if strings.Join(strings.Fields(wrapped), "") != strings.Join(strings.Fields(text), "") {
			t.Fatalf("%q became %q", text, wrapped)
		}
		for line := range strings.SplitSeq(wrapped, "\n") {
			hasCommand := slices.ContainsFunc(together.FindAllString(line, -1), toPaste.MatchString)
			if len(line) > int(width) && len(strings.Fields(line)) > 1 && !hasCommand {
				t.Fatalf("in %d columns: %q", width, line)
			}
		}
	})
}

type remark string

func (s remark) Text() string { return string(s) }

type storedValue struct{ Value Bytes }

func (v storedValue) Text() string { return v.TextWith(laidOut) }

func (v storedValue) TextWith(show func(Bytes) string) string {
	return show(v.Value) + "\nrevision 2  from a member with a long name"
}

// TestSentences: on a terminal, sentences are broken between words, but values and commands are not.
func TestSentences(t *testing.T) {
	t.Parallel()
	const long = "one two three four five six seven"
	for _, c := range []struct {
		answer any
		want   string
	}{
		{long, long + "\n"},
		{remark("OK  " + long), "OK  one two three four five\n    six seven\n"},
		{remark("bad\n     " + long), "bad\n     one two three four five\n     six seven\n"},
		{remark("Run:\n  " + long), "Run:\n  " + long + "\n"},
		{storedValue{Bytes(long)}, long + "\nrevision 2  from a member with\na long name\n"},
		{struct{ Note string }{long}, "note  one two three four five\n      six seven\n"},
	} {
		if got := onTerminal(t, 30, c.answer); got != c.want {
			t.Errorf("got\n%swant\n%s", got, c.want)
		}
	}
	for width, want := range map[int]string{0: "Delete the 12 keys? [y/N] ", 28: "Delete the 12 keys?\n[y/N] "} {
		p := Printer{Size: func() (int, int) { return width, 24 }}
		if got := p.Question("Delete the 12 keys? [y/N]"); got != want {
			t.Errorf("a question in %d columns is %q, want %q", width, got, want)
		}
	}
}
