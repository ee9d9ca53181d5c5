package script_test

import (
	"strings"
	"testing"

	"kv/repl/print"
)

// TestSavedScripts: a script runs as a clean one does however it was saved, or a message names the cause.
func TestSavedScripts(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]struct {
		code      int
		out, errs string
	}{
		"# it's a test\recho a\recho 'b\rc'\r":      {out: "a\nb\nc\n"},
		"\xff\xfee\x00c\x00h\x00o\x00 \x00\xfc\x00": {out: "ü\n"},
		"echo 'a\rb'\n":                               {out: "a\rb\n"},
		"# Z\xfcrich\necho a\necho 'Z\xfcrich'":       {2, "a\n", "a.kv:3: error: the text is not UTF-8"},
		"echo a\n# test\recho b\n":                    {2, "a\n", "a.kv:2: error: a carriage return"},
		"\xff\xfee\x00c\x00h\x00o\x00 \x00a\x00b":     {2, "", "a.kv: error: the file is not text"},
		"\xff\xfe\x00\x00e\x00\x00\x00\n\x00\x00\x00": {code: print.ExitUsage, errs: "UTF-32; save it as UTF-8"},
	} {
		s, out, errs := newSession(t)
		code := s.Play(t.Context(), strings.NewReader(file), "a.kv", nil)
		if code != want.code || out.String() != want.out || !strings.Contains(errs.String(), want.errs) ||
			strings.Count(errs.String(), "\n") != min(1, len(want.errs)) {
			t.Errorf("%q: exit code %d, output %q, errors %q; want %+v", file, code, out, errs, want)
		}
	}
}
