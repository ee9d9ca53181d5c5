package main

import (
	"strings"
	"testing"
)

const repository = "../../.."

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRelink(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, text, want string }{
		{"docs/a.md", "[b](b.md#x) [top](#top) [site](https://example.com/a.md)", ""},
		{"docs/a.md", "`f[i](x)`\n  ```\n  [a](../a.go)\n  ```\n", ""},
		{"docs/a.md", "[read\nme](../README.md#install)", "[read\nme](README.md#install)"},
		{"docs/a.md", "[`[x]`](../examples/operate/alerts.yml)", "[`[x]`](examples/operate/alerts.yml)"},
		{"docs/a.md", "[why](../node/DESIGN.md#join).", "why (`node/DESIGN.md` in the source)."},
		{"docs/a.md", "[`node/member.go`](../node/member.go)", "`node/member.go`"},
		{"docs/a.md", "![a map](../examples/operate.png)", "a map (`examples/operate.png` in the source)"},
		{"README.md", "[all](docs) ![map](docs/map.png) [a](docs/a.md)", "[all](.) ![map](map.png) [a](a.md)"},
		{"examples/operate/README.md", "[a](../../docs/a.md#x)", "[a](../../a.md#x)"},
	} {
		if c.want == "" {
			c.want = c.text
		}
		if got := relink(c.file, c.text); got != c.want {
			t.Errorf("%s: %q, want %q", c.file, got, c.want)
		}
	}
}

func FuzzRelink(f *testing.F) {
	f.Add("a [b](../c.go#d) `e`\n```\n[f] (g)\n```")
	f.Fuzz(func(t *testing.T, page string) {
		if got := relink("docs/a.md", page); got != page && !strings.Contains(page, "](") {
			t.Errorf("a page without links has become %q", got)
		}
	})
}
