package keyfile_test

import (
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"kv/repl/keyfile"
)

func TestTOML(t *testing.T) {
	t.Parallel()
	check(t, keyfile.TOML, map[string]string{
		"[n]\na = 1.10\nb = 1e3\nc = 0x1F\nd = 1_000\ne = 12345678901234567890\nf = -inf": "n/a=1.10 n/b=1e3 n/c=0x1F n/d=1_000 n/e=12345678901234567890 n/f=-inf",
		"[d] # c\na = 1979-05-27 07:32:00.50-07:00\nb = 07:32:00":                         "d/a=1979-05-27 07:32:00.50-07:00 d/b=07:32:00",

		"a = \"\\u00e9 #\"\nb = 'C:\\x'\nc = \"\"\"\n1\\\n  2\"\"\"\n[e]":   `a=é # b=C:\x c=12 e={}`,
		"a = [\n 1, # c\n [], {b.c = true, d = {}},\n]\n[\"x.y\".z]\nk = 1": "a/0=1 a/1=[] a/2/b/c=true a/2/d={} x.y/z/k=1",
		"[[s]]\na = 1\n[s.t]\nb = 2\n[[s]]\n[[s.u]]\nc = 3\n[[s]]":          "s/0/a=1 s/0/t/b=2 s/1/u/0/c=3 s/2={}",
		"[a.b]\nc = 1\n[a]\nd = 2":                                          "a/b/c=1 a/d=2",

		"a = 1\na = 2":           `error: line 2: duplicate key "a", which is also in line 1`,
		"[a]\n[b]\n[a]":          `error: line 3: duplicate key "a", which is also in line 1`,
		"a = {b = 1}\n[a.c]":     `error: line 2: duplicate key "a"…`,
		"a = []\n[[a]]":          `error: line 2: duplicate key "a"…`,
		"a = 1\nb = 007":         "error: line 2: invalid TOML…",
		"a =\u00a01":             "error: line 1: invalid TOML: unexpected character U+00A0…",
		"a = 1\nb = [1,":         "error: line 2: invalid TOML…",
		"a = 1\nb = 'Z\xfcrich'": "error: line 2: byte 0xfc is not UTF-8…",

		strings.Repeat("a.", 200) + "a = 1":                          "error: line 1: the nesting is deeper than 100 levels",
		"a = " + strings.Repeat("[", 200) + strings.Repeat("]", 200): "error: line 1: the nesting is deeper than 100 levels",
		strings.Repeat("#", 4<<20+1):                                 "error: TOML is limited to 4 MiB…",
	})
}

// leaves counts the keys of a decoded value.
func leaves(v any) (n int) {
	switch v := v.(type) {
	case map[string]any:
		for _, inner := range v {
			n += leaves(inner)
		}
	case []any:
		for _, inner := range v {
			n += leaves(inner)
		}
	}
	return max(n, 1)
}

// What the decoder of go-toml accepts is read, with as many values.
func FuzzTOML(f *testing.F) {
	f.Add("a.b = [1, {c = 0x1F}]\n[[d.e]]\nf = ''\n[d.e.g]\n[d]\n[a.c]")
	f.Fuzz(func(t *testing.T, file string) {
		var decoded map[string]any
		if len(file) > 200 || toml.Unmarshal([]byte(file), &decoded) != nil || len(decoded) == 0 {
			return
		}
		n := 0
		for _, err := range keyfile.Read(strings.NewReader(file), keyfile.Options{Format: keyfile.TOML}, func(string) {}) {
			if n++; err != nil {
				t.Fatal(err)
			}
		}
		if n != leaves(decoded) {
			t.Errorf("%d keys of %v", n, decoded)
		}
	})
}
