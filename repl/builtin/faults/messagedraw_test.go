//go:build slow

package faults_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// TestFieldsOfMessages: a person and JSON get the fields of the Raft paper; plain output and CSV do not.
func TestFieldsOfMessages(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		columns := 0
		s.Out.Size = func() (int, int) { return columns, 0 }
		run := func(line string) string {
			t.Helper()
			var out strings.Builder
			s.Out.Out, s.Err.Out = &out, &out
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatalf("%s: exit code %d\n%s", line, code, &out)
			}
			return out.String()
		}
		// deliver returns how a message is shown.
		deliver := func(from, to string, kind faultnet.Kind) string {
			all := s.Env.Playground.Network().InFlight()
			i := slices.IndexFunc(all, func(m faultnet.Message) bool { return m.From == from && m.To == to && m.Kind == kind })
			return run(fmt.Sprint("deliver ", all[i].ID))
		}
		run("put a 0")
		time.Sleep(3 * time.Second) // the followers learn the commit index
		last := s.Env.Playground.Node("n1").Stats().Status.GetLastLogIndex()
		run("hold")
		run(`expect messages matches 'n1\tn2\t.commit index' within 30s`) // the next append waits for its response
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, err := s.Env.Client.Put(ctx, "color", []byte("dark\x1b[2J blue")); err == nil {
			t.Fatal("the write succeeded")
		}
		deliver("n1", "n2", faultnet.Append)
		deliver("n2", "n1", faultnet.Append)
		run(fmt.Sprintf(`expect messages -o json contains '"rpc":"AppendEntries","prev_log_index":%d,"prev_log_term":2,`+
			`"log_entries":[{"index":%d,"term":2,"summary":"put color'`, last, last+1))
		header, _, _ := strings.Cut(run("messages -o csv"), "\n")
		if header != "number,from,to,answer,kind,message,term,index,entries,age_ms,state" {
			t.Errorf("the columns are %s", header)
		}
		run(`expect messages matches '^\d+\tn1\tn2\t.append entry \d+.\t[^\t]+\theld$'`)

		columns = 80
		got := deliver("n1", "n2", faultnet.Append) + deliver("n2", "n1", faultnet.Append)
		for _, name := range []string{"n2", "n3"} {
			if err := s.Env.Playground.ExpireElectionTimer(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		run(`expect status n3 -o json contains '"candidacy":{"term":3,"pre_vote":true,"votes":["n3"],"needed":2}' within 30s`)
		columns = 60
		got += deliver("n3", "n2", faultnet.PreVote)
		run(`expect messages -o json contains '"vote_granted":false,"reason":"my last entry is'`)
		run("discard " + regexp.MustCompile(`(?m)^(\d+)\tn2\tn3\t.asks`).FindStringSubmatch(run("messages -o plain"))[1])
		got += deliver("n2", "n3", faultnet.PreVote)
		want := fmt.Sprintf(`delivered  n1 → n2  AppendEntries
term 2  prevLogIndex %d  prevLogTerm 2  leaderCommit %[1]d
entries %[2]d (term 2) put color "dark\x1b[2J blue"
delivered  n2 → n1  AppendEntries reply  term 2  success true
delivered  n3 → n2  PreVote
term 3  lastLogIndex %[1]d  lastLogTerm 2
delivered  n2 → n3  PreVote reply  term 3  voteGranted false
"my last entry is (term 2, index %[2]d), yours is (2, %[1]d)"
`, last, last+1)
		if got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
		for _, columns = range []int{80, 60, 40} {
			for line := range strings.SplitSeq(run("messages"), "\n") {
				if print.Width(line) > columns {
					t.Errorf("wider than %d columns: %s", columns, line)
				}
			}
		}
	})
}
