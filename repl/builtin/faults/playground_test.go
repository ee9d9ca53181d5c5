package faults_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/repl/builtin/cluster"
	"kv/repl/builtin/faults"
	"kv/repl/builtin/keys"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

var table = command.Table{{Title: "Keys", Commands: keys.Commands}, {Title: "Cluster", Commands: cluster.Commands}, {Title: "Playground", Commands: faults.Commands}}

func TestTranscripts(t *testing.T) { transcript.Run(t, table) }

// TestQuestions: a command asks before the cluster loses its majority, and only then.
func TestQuestions(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		var asked []string
		answer := false
		transcript.PersonIn(s.Env).Confirms = func(question string) bool {
			asked = append(asked, question)
			return answer
		}
		run := func(line string, questions int) {
			t.Helper()
			asked = nil
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK || len(asked) != questions {
				t.Errorf("%s: exit code %d, asked %q, want %d questions", line, code, asked, questions)
			}
		}
		run("isolate n3", 0)
		run("isolate n2", 1)
		run("kill n1", 1)
		run("expect nodes matches 'n1\trunning'", 0) // the answer was no
		run("pause n1", 1)
		run("fail-disk n1", 1)
		run("kill n1 -y", 0)
		if !strings.Contains(s.Env.Playground.Faults()[0].String(), "isolate n3") || len(s.Env.Playground.Faults()) != 1 {
			t.Errorf("faults: %v", s.Env.Playground.Faults())
		}
	})
}

// TestMessages: an error does not hide what was delivered before it, and `elect` does not
// wait forever for a node that is in contact with a leader.
func TestMessages(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		if code, _ := s.Run(t.Context(), "hold n1 n3; expect messages contains held within 30s"); code != print.ExitOK {
			t.Fatal(out.String())
		}
		// The sender of a message may give it up before it is delivered; then another one is held.
		for deadline := time.Now().Add(30 * time.Second); !strings.Contains(out.String(), "delivered"); {
			if time.Now().After(deadline) {
				t.Fatal(out.String())
			}
			for _, m := range s.Env.Playground.Network().InFlight() {
				if m.State == faultnet.Held {
					s.Run(t.Context(), fmt.Sprintf("deliver %d 999999", m.ID))
					break
				}
			}
		}
		if got := out.String(); !strings.Contains(got, "message 999999 is not in flight") {
			t.Error(got)
		}
		if code, _ := s.Run(t.Context(), "elect n2"); code != print.ExitFailed || !strings.Contains(out.String(), "n2 is in contact with a leader") {
			t.Errorf("exit code %d: %s", code, &out)
		}
	})
}
