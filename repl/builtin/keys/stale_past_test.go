//go:build slow

package keys_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// After a bad deploy, the leader loses its majority with a write in its log that it can never apply.
func TestMemberWithoutALeaderGivesItsPast(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s, file := transcript.Start(t, table, 3), filepath.Join(t.TempDir(), "past.kv")
		must(t, s, "put app/token old -ttl 24h; put color blue; put app/db good")
		time.Sleep(time.Minute)
		good := fmt.Sprint("@", time.Now().Unix())
		time.Sleep(time.Minute)
		must(t, s, "delete app/token; put app/db wrong")
		time.Sleep(time.Minute)
		if text := must(t, s, "get app/db -stale -rev 10s"); !strings.Contains(text, "wrong") {
			t.Errorf("with a leader, a time after the last write gives %s", text)
		}

		playground := s.Env.Playground
		survivor := playground.Leader()
		for _, name := range playground.Names() {
			if name != survivor {
				if err := playground.Kill(t.Context(), name); err != nil {
					t.Fatal(err)
				}
			}
		}
		must(t, s, "expect put app/db unconfirmed -at "+survivor+" fails")
		time.Sleep(10 * time.Second)

		for _, c := range []struct {
			line string
			code int
			want string
		}{
			{"get app/db -rev 4", print.ExitOK, "good"},
			{"get app/db -rev " + good, print.ExitOK, "good"},
			{"get app/db -rev 100s", print.ExitOK, "good"},
			{"get color -rev " + good, print.ExitOK, "blue"},
			{"list app/ -rev " + good, print.ExitOK, "app/token"},
			{"history app/db", print.ExitOK, "good"},
			{"history app/ -prefix", print.ExitOK, "answered from its own state"},
			{"history app/ -prefix -since " + good, print.ExitOK, "delete app/token"},
			{"watch app/ -count 1 -from-rev " + good, print.ExitOK, "app/token"},
			{"backup - -rev 6", print.ExitOK, `"wrong"`},
			{"backup - -rev " + good, print.ExitOK, `"app/token"`},
			{"backup " + file + " -rev " + good, print.ExitOK, "revision 4"},
			{"get app/db -rev 30s", print.ExitFailed, "its last write is revision 6, from 2000-01-01T00:02:"},
			{"get app/db -rev 1h", print.ExitFailed, "the recorded history begins"},
			{"backup -", print.ExitFailed, "give `-rev 6`"},
			{"backup - -rev 7", print.ExitFailed, "give `-rev 6`"},
		} {
			began := time.Now()
			code, text := run(t, s, c.line+" -stale -at "+survivor)
			if code != c.code || !strings.Contains(text, c.want) || strings.Contains(text, "no such key") {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.line, code, c.code, c.want, text)
			}
			if waited := time.Since(began); waited > time.Second { // of virtual time
				t.Errorf("%s has waited %s for a leader", c.line, waited)
			}
		}

		next := transcript.Start(t, table, 1)
		must(t, next, "restore -y "+file+"; expect get app/db == good; expect get app/token == old")
	})
}
