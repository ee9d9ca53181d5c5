package print

import "testing"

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
