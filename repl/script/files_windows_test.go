package script_test

import (
	"os"
	"strings"
	"testing"

	"kv/repl/print"
	"kv/repl/shelltest/testfilter"
)

func TestPipesAndFilesOnWindows(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("new", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line, out, file string
		code            int
	}{
		{`set f out; lines b a > new\out; lines c >> new/$f`, "", "b\na\nc\n", print.ExitOK},
		{`fail > new\out`, "", "b\na\nc\n", print.ExitFailed},
		{`lines d >"new\out"; lines e > /dev/null`, "", "d\n", print.ExitOK},
		{`lines e > new\out too`, "", "d\n", print.ExitUsage},
		{`lines e > missing\out`, "", "d\n", print.ExitFailed},
		{`set v 7; echo a | echo %v%`, "7", "d\n", print.ExitOK},
		{`echo a | exit 3`, "", "d\n", print.ExitFailed},
		{"forever | " + testfilter.FirstLine, "1", "d\n", print.ExitOK},
	} {
		s, out, errs := newSession(t)
		code := s.Play(t.Context(), strings.NewReader(c.line), "main.kv", nil)
		file, _ := os.ReadFile(`new\out`)
		if code != c.code || strings.TrimSpace(out.String()) != c.out || string(file) != c.file {
			t.Errorf("%s: exit code %d, output %q, errors %q, file %q", c.line, code, out, errs, file)
		}
	}
}
