//go:build slow

package keys_test

import (
	"strings"
	"testing"

	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// TestImportFromPipe: the content tells the format, also to the hint of restore, and an error writes nothing.
func TestImportFromPipe(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	for want, file := range map[string]string{
		"json": `{"a": "json"}`, "jsonl": `{"key":"a","value":"jsonl"}`, "yaml": "a: yaml", "csv": "Key;Value\r\na;csv", "env": "a=env",
	} {
		s.Env.In = strings.NewReader(file)
		if must(t, s, "import - p/"); value(t, s, "p/a") != want {
			t.Errorf("%s gives %q", file, value(t, s, "p/a"))
		}
		s.Env.In = strings.NewReader(file)
		if code, text := run(t, s, "restore -"); code != print.ExitFailed || !strings.Contains(text, "`import -`") {
			t.Errorf("restore of %s: exit code %d, %s", file, code, text)
		}
	}
	for file, want := range map[string]string{
		"key,value\nA,1\nA,3":                  `line 3: duplicate key "A", which is also in line 2`,
		"A=1\nB='":                             "line 2: the quote is not closed",
		`{"": 1}`:                              "line 1: the key is empty",
		"A=1\nB=" + strings.Repeat("x", 2<<20): `key "B": the value has`,
	} {
		s.Env.In = strings.NewReader(file)
		if code, text := run(t, s, "import -"); code != print.ExitFailed || !strings.Contains(text, want) {
			t.Errorf("%.40q: exit code %d, %s", file, code, text)
		}
	}
	must(t, s, "expect list -count == 1")
}

func TestImportTakesLastValue(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	for _, format := range []string{"properties", "env"} {
		s.Env.In = strings.NewReader("a=1\nb=2\na=3\nz=4\na=5\nz=6\n")
		code, text := run(t, s, "import - "+format+"/ -format "+format)
		for _, want := range []string{
			"3 keys added", "warning: line 3 sets", `/a" again, and replaces line 1`,
			`/a" again, and replaces line 3`, `/z" again, and replaces line 4`,
		} {
			if code != print.ExitOK || strings.Count(text, want) != 1 {
				t.Errorf("%s: exit code %d, want %q once in:\n%s", format, code, want, text)
			}
		}
		if got := value(t, s, format+"/a") + value(t, s, format+"/b") + value(t, s, format+"/z"); got != "526" {
			t.Errorf("%s: the values are %s", format, got)
		}
	}
}
