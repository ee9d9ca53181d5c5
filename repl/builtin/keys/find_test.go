//go:build slow

package keys_test

import (
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// TestFindInPages: a search narrows by its prefix, reads one revision, and prints a key before it reads on.
func TestFindInPages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		fill(t, s.Env.Client, 2100)
		for line, want := range map[string]string{
			"find k":           "k0099\nThere are 2000 more keys. `-limit 0` shows all.\n",
			"find k -limit 2":  "k0001\nThe search has stopped at the limit. `-limit 0` shows all.\n",
			"find k20*x":       "Nothing matches; searched 100 keys.\n",
			"find -regex ^k1x": "Nothing matches; searched 0 keys.\n",
			"tree":             "k0099\nThere are 2000 more keys. `-limit 0` shows all.\n",
		} {
			if got := must(t, s, line); !strings.HasSuffix(got, want) {
				t.Errorf("%s ends with %q, want %q", line, got[max(0, len(got)-80):], want)
			}
		}
		var lines []string
		s.Out.Out = writerFunc(func(p []byte) {
			lines = append(lines, string(p))
			if _, err := s.Env.Client.Delete(t.Context(), "k2000"); err != nil {
				t.Error(err)
			}
		})
		if code, _ := s.Run(t.Context(), "find k?000"); code != print.ExitOK || !slices.Equal(lines, []string{"k0000\n", "k1000\n", "k2000\n"}) {
			t.Errorf("exit code %d, lines %q", code, lines)
		}
	})
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}
