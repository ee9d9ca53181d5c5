//go:build slow

package keys_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// A store was quiet for long, and the history begins right before an accident. Each command takes a time before it.
func TestTimeStandsForARevision(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		if err := s.Set("dir", t.TempDir()); err != nil {
			t.Fatal(err)
		}
		must(t, s, "put shop/db db2; put shop/port 80")
		time.Sleep(20 * time.Minute)
		clock := time.Now().Add(-time.Minute).Format(time.RFC3339)
		unix := fmt.Sprint(time.Now().Add(-time.Minute).Unix())
		must(t, s, "txn 'put shop/db db9; put shop/debug on; delete shop/port'; compact 3 -y")
		time.Sleep(2 * time.Minute)
		for _, c := range []struct{ line, want string }{
			{"list -rev " + strings.Replace(clock, "T", " ", 1), "shop/port"},
			{"revert shop/ " + strings.Replace(clock, "T", " ", 1) + " -prefix -dry-run", ", 3 min"},
			{"list -rev @" + unix, "shop/port"},
			{"list -rev " + clock + " GMT", "GMT is taken for a key or a prefix"},
			{"list shop -rev " + clock, "at revision 3.\n"},
			{"get shop/db", "version 2  2 min ago  from n1"},
			{"get shop/db -rev 10m -o plain", "db2\n10 min ago, the store was at revision 3.\n"},
			{"get shop/db -rev 1m -o plain", "db9\n1 min ago, the store was at revision 4.\n"},
			{"get shop/db -all -rev " + clock, "db2"},
			{"list shop/ -rev 10m", "shop/port"},
			{"tree shop/ -rev 10m", "port"},
			{"find port -rev 10m", "shop/port"},
			{"export - shop/ -rev 10m", `"db2"`},
			{"backup $dir/old -rev 10m", "2 keys saved  revision 3"},
			{"watch shop/ -from-rev 10m -count 1", "put  shop/db  db9  revision 4"},
			{"compare shop/ -since 10m", "1 added, 1 changed, 1 deleted"},
			{"compare shop/ -prefix -rev 10m", "1 added, 1 changed, 1 deleted"},
			{"revert shop/debug 10m; revert shop/debug 4", "did not exist at revision 3"},
			{"revert shop/ 10m -prefix", "2 keys put  1 deleted"},
			{"compare -since 10m", "the store was at revision 3"},
		} {
			_, text := run(t, s, c.line)
			for strings.Contains(text, "   ") {
				text = strings.ReplaceAll(text, "   ", "  ")
			}
			if !strings.Contains(text, c.want) {
				t.Errorf("%s lacks %q:\n%s", c.line, c.want, text)
			}
		}
		must(t, s, "expect get shop/db == db2; expect get shop/port == 80; compare -rev 3")

		for line, want := range map[string]string{
			"get shop/db -rev 1h":             "the recorded history begins at",
			"compare -since 1h":               "the recorded history begins at",
			"revert shop/ 2999-01-01 -prefix": "in the future",
			"list -rev 9999-01-01":            "in the future",
			"list -rev 0001-01-01T00:00Z":     "the recorded history begins at",
		} {
			if code, text := run(t, s, line); code == print.ExitOK || !strings.Contains(text, want) {
				t.Errorf("%s: exit code %d, and no %q in:\n%s", line, code, want, text)
			}
		}
	})
}

// Each time that a command shows for a version leads to that version.
func TestShownTimeLeadsToItsVersion(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		for _, value := range []string{"a", "b", "c"} {
			time.Sleep(7*time.Millisecond + 1)
			must(t, s, "put k "+value)
		}
		time.Sleep(time.Second)
		shownTime := regexp.MustCompile(`\d{4}-\d\d-\d\dT[\w:.+-]+`)
		for line, want := range map[string]string{
			"history k": "cba", "history k -o csv": "cba", "watch k -from-rev 2 -count 3": "abc",
		} {
			got := ""
			_, text := run(t, s, line)
			for _, shown := range shownTime.FindAllString(text, -1) {
				_, value := run(t, s, "get k -o plain -rev "+shown)
				got += value[:1]
			}
			if got != want {
				t.Errorf("the times of `%s` lead to %q, want %q:\n%s", line, got, want, text)
			}
		}
	})
}

// witness is a person who declines each question, and calls a function first.
type witness struct {
	command.Nobody
	asked func()
}

func (w witness) Confirm(string) bool {
	w.asked()
	return false
}

func TestRevertSaysTheTimeBeforeItAsks(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		must(t, s, "put shop/a 1")
		time.Sleep(time.Minute)
		typed := time.Now().UTC().Truncate(time.Minute)
		time.Sleep(time.Until(typed.Add(70 * time.Second)))
		must(t, s, "put shop/b 2")
		want := "At " + typed.Format("15:04") + " UTC, 1 min 10 s ago, the store was at revision 2.\n"
		for _, line := range []string{"revert shop/ -prefix ", "revert shop/b "} {
			var screen strings.Builder
			var before string
			s.Env.Audience = command.Typed
			s.Err.Out, s.Env.Person = &screen, witness{asked: func() { before = screen.String() }}
			s.Run(t.Context(), line+typed.Format("15:04Z"))
			if before != want {
				t.Errorf("%s: before the question came %q, want %q", line, before, want)
			}
		}
	})
}

func TestWatchFromAFutureRevision(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		unix := fmt.Sprint(time.Now().Unix())
		warnings := map[string]string{"2": "", "9": "before revision 9.\n", unix: "write @" + unix + ".\n"}
		for from, want := range warnings {
			var screen strings.Builder
			s.Err.Out = &screen
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			s.Run(ctx, "watch -from-rev "+from)
			cancel()
			if got := screen.String(); !strings.HasSuffix(got, want) || (want == "") != (got == "") {
				t.Errorf("from revision %s: got %q, want %q", from, got, want)
			}
		}
	})
}
