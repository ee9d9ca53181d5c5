package faults_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/repl/builtin/cluster"
	"kv/repl/builtin/faults"
	"kv/repl/builtin/keys"
	"kv/repl/builtin/trace"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

var table = command.Table{
	{Title: "Keys", Commands: keys.Commands},
	{Title: "Cluster", Commands: cluster.Commands},
	{Title: "Playground", Commands: faults.Commands},
}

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
		run("drop n1 n2 100; delay n1 n2 5s; slow-disk n2 10s", 0)
		run("kill n3", 1) // n2 is of no use any more
		run("heal; isolate n3", 0)
		for _, severe := range []string{
			"drop n1 n2 100", "drop n2 n1 90 -one-way", "delay n1 n2 600ms", "slow-disk n2 10s",
			"throttle n1 n2 1kbit/s",
		} {
			run(severe, 1)
		}
		run("drop n1 n3 100; drop n1 n2 1; delay n1 n2 600ms -one-way; slow-disk n2 1s; throttle n1 n2 1Mbit/s", 0)
		run("heal; isolate n3", 0)
		run("isolate n2", 1)
		run("kill n1", 1)
		run("expect nodes matches 'n1\trunning'", 0) // the answer was no
		run("pause n1", 1)
		run("fail-disk n1", 1)
		run("kill n1 -y", 0)
		if !strings.Contains(s.Env.Playground.Faults()[0].String(), "isolate n3") ||
			len(s.Env.Playground.Faults()) != 1 {
			t.Errorf("faults: %v", s.Env.Playground.Faults())
		}
	})
}

// TestAddGivesUp: with a limit, `add` ends and says what has become of the node.
func TestAddGivesUp(t *testing.T) {
	testsched.Slow(t)
	const notJoined = "has not joined within 3s, so kv has deleted it"
	large := "put a " + strings.Repeat("x", 100_000)
	for _, c := range []struct{ before, line, want, state string }{
		{"kill n2", "add n3", notJoined, "wiped"},
		{"kill n2", "add n3 -wait 1m", "within 1m0s", "wiped"},
		{"slow-disk n3 1m", "add n3", "n3 has joined, but has not caught up", "running"},
		{large + "; throttle n1 n3 64kbit/s", "add n3", "n3 has joined, but has not caught up", "running"},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			s := transcript.Start(t, table, 3)
			var out strings.Builder
			s.Out.Out, s.Err.Out = &out, &out
			if code, _ := s.Run(t.Context(), "kill n3; wipe n3; remove n3; "+c.before); code != print.ExitOK {
				t.Fatal(out.String())
			}
			s.Env.Client = s.Env.Client.Clone(client.WithTimeout(3 * time.Second))
			defer s.Env.Client.Close()
			began := time.Now()
			code, _ := s.Run(t.Context(), c.line)
			if took := time.Since(began); took > time.Minute+5*time.Second {
				t.Errorf("%.20s; %s takes %v", c.before, c.line, took)
			}
			n, _ := s.Env.Playground.Describe("n3")
			if code == print.ExitOK || !strings.Contains(out.String(), c.want) || string(n.State) != c.state {
				t.Errorf("%.20s; %s: exit code %d, n3 is %s\n%s", c.before, c.line, code, n.State, &out)
			}
		})
	}
}

// TestTransferInSlowMotion: the answer is the new leader, and that was asked for nothing.
func TestTransferInSlowMotion(t *testing.T) {
	testsched.Slow(t)
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, append(command.Table{{Commands: trace.Commands}}, table...), 3)
		var out strings.Builder
		s.Out.Out, s.Err.Out = &out, &out
		if code, _ := s.Run(t.Context(),
			"hold -pace 3s; transfer; release; expect leader != n1"); code != print.ExitOK {
			t.Fatal(out.String())
		}
		leader := s.Env.Playground.Leader()
		if _, err := s.Env.Client.TransferLeadership(t.Context(), leader); err != nil {
			t.Fatal(err)
		}
		out.Reset()
		s.Run(t.Context(), "events")
		got := out.String()
		asked := strings.Count(got, "n1 was asked to transfer")
		if asked == 0 || asked > 15 || strings.Contains(got, leader+" was asked to transfer") {
			t.Error(got)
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
		if code, _ := s.Run(t.Context(), "delay n1 n2 1ms; elect n2"); code != print.ExitFailed ||
			!strings.Contains(out.String(), "n2 is in contact with a leader") {
			t.Errorf("exit code %d: %s", code, &out)
		}
	})
}
