package console

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/proto/kverr"
	"kv/repl/print"
)

// screen returns what a Console of 80 columns prints in virtual time. The time of the start is written as 12:00:00.
func screen(t *testing.T, colored bool, use func(*Console, *slog.Logger)) (shown string) {
	synctest.Test(t, func(*testing.T) {
		var out strings.Builder
		began := time.Now().Format(time.TimeOnly)
		c := New(&out, colored, func() int { return 80 })
		use(c, c.Logger())
		c.Close()
		synctest.Wait()
		shown = strings.ReplaceAll(out.String(), began, "12:00:00")
	})
	return shown
}

func expect(t *testing.T, want string, use func(*Console, *slog.Logger)) {
	t.Helper()
	got := "\n" + screen(t, false, use)
	if got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}

func TestGreetingComesFirst(t *testing.T) {
	expect(t, `
12:00:00  warning: the cluster is open (host: db1)
Hello.
12:00:00  n1 leads
12:00:00  audit: add user (user: bob)
`, func(c *Console, log *slog.Logger) {
		log.Warn("the cluster is open", "host", "db1")
		log.Debug("a detail")
		log.Info("using the data directory", "data-dir", "/data")
		log.Info("n1 is a candidate", "event", "role", "role", "candidate", "cause", "only-voter")
		log.Info("n1 leads", "event", "role", "role", "leader", "cause", "only-voter", "term", 2)
		restore := c.HideAudit()
		log.Info("audit", "action", "add user", "user", "admin", "method", "AddUser")
		restore()
		c.Greet(Paragraph{Text: "Hello."})
		log.Info("audit", "action", "add user", "user", "bob", "method", "AddUser")
	})
}

func TestTwoClustersAreToldOnce(t *testing.T) {
	expect(t, `
12:00:00  warning: the node at db1:8080 is in another cluster, which does not
          share this node's keys. Was one of them started in the wrong folder,
          or was its data deleted? To keep your keys, see "Two clusters by
          mistake" in docs/operate/node.md.
12:00:00  warning: cannot connect (address: db2:8080): refused
`, func(c *Console, log *slog.Logger) {
		log.Warn("cannot connect", "address", "db1:8080", "error", kverr.ErrClusterMismatch.Withf("cluster 1f, not 2e"))
		log.Warn("-join leads elsewhere", "join", "db1:8080", "cluster-id", "2e")
		log.Warn("-join leads elsewhere", "address", "db1:8080", "error", kverr.ErrClusterMismatch)
		log.Warn("cannot connect", "address", "db2:8080", "error", errors.New("refused"))
	})
}

func TestRefusalsDoNotFloodTheScreen(t *testing.T) {
	shown := screen(t, false, func(c *Console, log *slog.Logger) {
		c.Greet(Paragraph{Text: "Hello."})
		for range 2 {
			for _, from := range []string{"db1:1", "db1:2", "db2:3"} {
				log.Warn("audit", "action", "refuse", "from", from, "error", "bad certificate")
			}
			time.Sleep(2 * repeatAfter)
		}
	})
	if strings.Count(shown, "db1:") != 2 || strings.Count(shown, "db2:") != 2 {
		t.Errorf("want each host once in each minute:\n%s", shown)
	}
}

func TestStartDoesNotRepeatAWarning(t *testing.T) {
	expect(t, `
12:00:00  warning: open (host: db1)
12:00:00  warning: open (host: db2)
Hello.
12:00:00  warning: open (host: db1)
`, func(c *Console, log *slog.Logger) {
		for _, host := range []string{"db1", "db2", "db1"} {
			log.Warn("open", "host", host)
		}
		c.Greet(Paragraph{Text: "Hello."})
		log.Warn("open", "host", "db1")
	})
}

func TestSlowStartIsNotSilent(t *testing.T) {
	expect(t, "\n12:00:00  n2 follows n1\n", func(_ *Console, log *slog.Logger) {
		log.Info("n2 follows n1")
		time.Sleep(2 * Patience)
	})
}

func TestUnknownWarningKeepsItsFacts(t *testing.T) {
	expect(t, `
12:00:00  warning: cannot join (data-dir: /data, tried: a:1, b:2, link.port: 9,
          free: 5 MiB): connection refused
          Restart the founder:
  kv node -host 0.0.0.0 -advertise a-rather-long-name.example.com -insecure-allow-anyone
`, func(_ *Console, log *slog.Logger) {
		const advice = "Restart the founder:\n" +
			"  kv node -host 0.0.0.0 -advertise a-rather-long-name.example.com -insecure-allow-anyone"
		log.With("data-dir", "/data").Warn("cannot join", "advice", advice, "error", errors.New("connection refused"),
			"tried", []string{"a:1", "b:2"}, "link.port", 9, "free-mib", 5)
	})
}

func TestColorsComeOnlyFromTheConsole(t *testing.T) {
	t.Setenv("NO_COLOR", "")
	shown := screen(t, true, func(_ *Console, log *slog.Logger) {
		log.Warn("refused", "user", "\x1b[32m\r\n13:00:00  n2 leads")
		log.Error("failed")
	})
	for text, want := range map[string]bool{
		"\x1b[33mwarning:": true, "\x1b[31merror:": true, "n2 leads": true,
		"\x1b[32m": false, "\r": false, "\n13": false,
	} {
		if strings.Contains(shown, text) != want {
			t.Errorf("whether %q has %q should be %t", shown, text, want)
		}
	}
}

func TestNewDayIsNamedOnce(t *testing.T) {
	var day string
	shown := screen(t, false, func(_ *Console, log *slog.Logger) {
		time.Sleep(24 * time.Hour)
		day = time.Now().Format(time.DateOnly)
		log.Info("one")
		log.Info("two")
	})
	if shown != day+"\n12:00:00  one\n12:00:00  two\n" {
		t.Errorf("got:\n%s", shown)
	}
}

func TestCommandStaysTheSameAtEachWidth(t *testing.T) {
	parts := []string{"KV_PORT=8081", "RAFT_PORT=9091", "DATA_DIR='my data2'", "kv node -join localhost:8080"}
	for columns := 32; columns < 100; columns++ {
		shown := Paragraph{Text: "Add a node:", Command: parts}.draw(columns)
		joined := ""
		for row := range strings.SplitSeq(strings.TrimPrefix(shown, "Add a node:"), "\\\n") {
			joined += strings.TrimLeft(row, " ")
		}
		if joined != strings.Join(parts, " ") {
			t.Errorf("the command has changed at %d columns:\n%s", columns, shown)
		}
		for row := range strings.SplitSeq(shown, "\n") {
			if print.Width(row) > columns {
				t.Errorf("%q is wider than %d columns", row, columns)
			}
		}
	}
}

// A leader also notes a false alarm if it has lost its followers for a while, and then wins the election itself.
func TestFalseAlarmIsLeftOut(t *testing.T) {
	expect(t, "\nHello.\n", func(c *Console, log *slog.Logger) {
		c.Greet(Paragraph{Text: "Hello."})
		log.Info("a term ended although its leader was alive", "former-leader", "n1")
	})
}
