package keys_test

import (
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// In a store that was quiet for long, the accident is soon the oldest revision. Each command takes a time before it.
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
		must(t, s, "txn 'put shop/db db9; put shop/debug on; delete shop/port'; compact 4 -y")
		time.Sleep(2 * time.Minute)
		for _, c := range []struct{ line, want string }{
			{"history shop/db", "REV  WHEN  VALUE\n4  2 min ago  db9\n2  22 min ago  db2\n"},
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
