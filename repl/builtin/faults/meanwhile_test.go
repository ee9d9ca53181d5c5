//go:build slow

package faults_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// TestClusterChangesDuringQuestion: a yes counts only for the cluster that the question has described.
func TestClusterChangesDuringQuestion(t *testing.T) {
	for _, c := range []struct{ line, meanwhile, second string }{
		{"remove n3", "remove n2 -y", "1 of 1 voter would be reachable"},
		{"demote n3", "demote n2 -y", "1 of 1 voter would be reachable"},
		{"kill n2 n3", "kill n1 -y", "0 of 3 voters would be reachable"},
	} {
		t.Run(c.line, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				s := transcript.Start(t, table, 3)
				var out strings.Builder
				var asked []string
				person := &transcript.Person{Confirms: func(question string) bool {
					asked = append(asked, question)
					if len(asked) == 1 {
						s.Env.Serve(t.Context(), command.Guest{Out: &out, Person: command.Nobody{}}, c.meanwhile)
					}
					return len(asked) == 1
				}}
				s.Env.Serve(t.Context(), command.Guest{Out: &out, Audience: command.Typed, Person: person}, c.line)
				if len(asked) != 2 || !strings.Contains(asked[1], c.second) {
					t.Errorf("asked %q\n%s", asked, &out)
				}
				if n3 := s.Env.Playground.Node("n3"); n3 == nil || !slices.Contains(n3.Voters(), "n3") {
					t.Errorf("n3 no longer runs or votes\n%s", &out)
				}
			})
		})
	}
}

// TestStateDuringSlowStart: the page and the prompt can ask for the state of a node while it waits for its disk.
func TestStateDuringSlowStart(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		if code, _ := s.Run(t.Context(), "kill n3; slow-disk n3 10s"); code != print.ExitOK {
			t.Fatalf("exit code %d", code)
		}
		p := s.Env.Playground
		var starting sync.WaitGroup
		defer starting.Wait()
		starting.Go(func() {
			if err := p.Start(t.Context(), "n3"); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Second)
		if n3, _ := p.Describe("n3"); n3.State != playground.Starting {
			t.Errorf("n3 is %s", n3.State)
		}
	})
}

// TestLearnerBeforeFirstCopy: `members` calls a permanent learner ok only once it has the data.
func TestLearnerBeforeFirstCopy(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		for _, line := range []string{
			"put big " + strings.Repeat("x", 50_000),
			`add n4 -learner; remove n4 -y; expect nodes matches '^n4\sremoved' within 30s; wipe n4 -y`,
			"throttle n1 n4 64kbit/s; expect add n4 -learner -wait 1s fails",
			`expect members matches '^n4\slearner\sjoining'`,
			`heal; expect members matches '^n4\slearner\sok' within 30s`,
		} {
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatal(&out)
			}
		}
	})
}
