//go:build slow

package faults_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/lab"
	"kv/repl/print"
	"kv/repl/script"
)

// startDisposable returns a session on a playground whose cluster `arrange` may replace.
func startDisposable(t *testing.T) *script.Session {
	t.Helper()
	tune := func(c *node.Config) {
		c.HeartbeatTimeout = 200 * time.Millisecond // in these tests, `elect` waits only a second for a timer
		c.Network = testsched.TCP(t).Network
	}
	p, err := playground.Open(t.Context(), playground.Config{Nodes: 1, FreePorts: true, Tune: tune})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	c, err := client.Dial(p.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	env := &command.Env{Client: c, Playground: p, History: check.NewHistory(0)}
	s := script.New(env, table, &print.Printer{Format: print.Table}, &print.Printer{Format: print.Table})
	t.Cleanup(s.Close)
	return s
}

// TestVotesSayWhy: in an arranged cluster, a person sees why each vote was granted or refused, and a program sees no
// difference. The ballots for the page compare the logs only if these have decided.
func TestVotesSayWhy(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := startDisposable(t)
		s.Out.Size = func() (int, int) { return 80, 0 }
		run := func(line string) string {
			t.Helper()
			var out strings.Builder
			s.Out.Out, s.Err.Out = &out, &out
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatalf("%s: exit code %d\n%s", line, code, &out)
			}
			synctest.Wait()
			return out.String()
		}
		checkBallots := func(want string) {
			t.Helper()
			got := ""
			for _, b := range lab.BallotsOf(s.Env).Ballots() {
				got += fmt.Sprintf("%s to %s in %d: %t, last index %d; ",
					b.Voter, b.Candidate, b.Term, b.Granted, b.VoterLast.Index)
			}
			if got != want {
				t.Errorf("the ballots are\n%s\nwant\n%s", got, want)
			}
		}
		run("arrange -y -paper n1=1,2,2 n2=1,2 n3=1,2,2 n4=1 n5=1,2,2,2")
		run("elect n1")
		run("deliver -n 4")
		for _, want := range []string{
			`"my last entry is (term 2, index 2), yours is (2, 3): a longer log"`,
			`"my last entry is (term 2, index 3), yours is (2, 3): the same"`,
			`"my last entry is (term 1, index 1), yours is (2, 3): a higher term"`,
			`"my last entry is (term 2, index 4), yours is (2, 3)"`,
		} {
			if got := run("messages -o table"); !strings.Contains(got, want) {
				t.Errorf("messages prints\n%s\nwhich lacks %s", got, want)
			}
		}
		for _, format := range []string{"plain", "csv", "json"} {
			if got := run("messages -o " + format); strings.Contains(got, "index 2), yours") {
				t.Errorf("the format %s explains a granted vote:\n%s", format, got)
			}
		}
		if got := run("deliver n2 n1 -o table"); !strings.Contains(got, "a longer log") {
			t.Errorf("deliver prints\n%s", got)
		}

		run("arrange -y -paper n1=1,2 n2=1 n3=1")
		checkBallots("")
		run("elect n1")
		run("elect n2")
		run("deliver n2 n1") // n1 has the newer log, but it refuses because it has voted
		run("deliver n2 n3")
		checkBallots("n1 to n2 in 3: false, last index 0; n2 to n2 in 3: true, last index 1; " +
			"n3 to n2 in 3: true, last index 1; ")
		run("elect n3")
		checkBallots("n3 to n3 in 4: true, last index 1; ")
	})
}
