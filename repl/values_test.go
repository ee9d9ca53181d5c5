//go:build slow

package repl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// A value that is wider than the terminal gets no line break, so that it can be copied.
func TestValuesStayWhole(t *testing.T) {
	t.Parallel()
	spaced := `{"text":"` + strings.Repeat("some words ", 12) + `"}`
	compact := `[` + strings.Repeat(`"a,b",`, 20) + `1]`
	file := filepath.Join(t.TempDir(), "script.kv")
	err := os.WriteFile(file, []byte("put k '"+spaced+"'\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	testsched.Virtual(t, func(t *testing.T) {
		s, shown := attended(t, "put k '"+spaced+"'; put c '"+compact+"'; set v = get k")
		s.Echo = true
		for line, want := range map[string]string{
			"echo $v":                      spaced,
			"set v":                        spaced,
			"every -n 1 1s get k -o plain": spaced,
			"txn 'get k'":                  spaced,
			"source '" + file + "'":        spaced,
			"expect get k == 1":            spaced,
			"expect get c == 1":            compact,
		} {
			shown.ever.Reset()
			s.Run(t.Context(), line)
			if !strings.Contains(shown.ever.String(), want) {
				t.Errorf("%s:\n%s", line, &shown.ever)
			}
		}
	})
}
