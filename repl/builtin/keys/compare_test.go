package keys_test

import (
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/shelltest/transcript"
)

func TestCompareSince(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		for _, key := range []string{"first", "second", "third"} {
			status, _ := s.Env.Client.Status(t.Context(), "")
			session.RevisionsOf(s.Env).Note(status)
			time.Sleep(40 * time.Second)
			must(t, s, "put "+key+" v")
		}
		for since, want := range map[string]int{"10s": 1, "1m": 2, "1h": 3} {
			code, text := run(t, s, "compare -since "+since)
			if code != print.ExitFailed || strings.Count(text, "add  ") != want || strings.Contains(text, "only for") != (since == "1h") {
				t.Errorf("-since %s: exit code %d\n%s", since, code, text)
			}
		}
	})
}
