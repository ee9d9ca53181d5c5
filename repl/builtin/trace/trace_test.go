package trace_test

import (
	"bufio"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	"kv/repl/builtin/faults"
	"kv/repl/builtin/keys"
	"kv/repl/builtin/trace"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

var table = command.Table{{Title: "Keys", Commands: keys.Commands}, {Title: "Trace", Commands: trace.Commands}}

func TestTranscripts(t *testing.T) { transcript.Run(t, table) }

// TestWhyWaitsForPausedMember: `why` knows of an election that takes place while it waits for a member.
func TestWhyWaitsForPausedMember(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		p := s.Env.Playground
		if code, _ := s.Run(t.Context(), "expect events -o plain contains 'made n3 a voter' within 10s"); code != print.ExitOK {
			t.Fatal("n3 is no voter")
		}
		if err := p.Break(fault.Fault{Kind: fault.Pause, Node: "n3"}); err != nil {
			t.Fatal(err)
		}
		var transfer sync.WaitGroup
		defer transfer.Wait()
		transfer.Go(func() {
			time.Sleep(time.Second)
			if _, err := s.Env.Client.TransferLeadership(t.Context(), "n2"); err != nil {
				t.Error(err)
			}
		})
		var b strings.Builder
		s.Out.Out = &b
		s.Run(t.Context(), "why")
		if !strings.Contains(b.String(), "n2 became leader in term") {
			t.Errorf("why says\n%s", &b)
		}
	})
}

// TestFailover kills the leader of three nodes while the events are followed, and asks what happened.
func TestFailover(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		p := s.Env.Playground
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		expect := func(lines ...string) {
			t.Helper()
			for _, line := range lines {
				var b strings.Builder
				s.Err.Out = &b
				if code, _ := s.Run(ctx, "expect "+line+" within 10s"); code != print.ExitOK {
					t.Fatal(b.String())
				}
			}
		}
		expect("put a 1", "events -o plain contains 'made n3 a voter'")
		leader := p.Leader()

		follow, stop := context.WithCancel(ctx)
		defer stop()
		events, ended := startFollowing(t, follow, s.Env)
		if err := p.Kill(ctx, leader); err != nil {
			t.Fatal(err)
		}
		await(t, events, leader+" was killed", " became a candidate for term ", " became leader of term ")
		expect("why matches 'because "+leader+", the leader of term [0-9]+, was killed.$'",
			"why contains '"+leader+" did not answer, so its own events are missing.'",
			"timeline matches '^a .* "+leader+" was killed'", "log matches '^"+leader+" +no answer'",
			"explain b 2 contains ' had it on disk: a majority of the 3 voters.'")
		if err := p.Start(ctx, leader); err != nil {
			t.Fatal(err)
		}
		await(t, events, leader+" started kv")
		stop()
		for events.Scan() { // lets the printer go on
		}
		if err := <-ended; err != nil {
			t.Errorf("following ended with %v", err)
		}
	})
}

// TestTrueSentences breaks three nodes, of which n1 leads, and reads what the commands say about that.
func TestTrueSentences(t *testing.T) {
	testsched.Slow(t)
	all := append(slices.Clone(table), command.Group{Title: "Playground", Commands: faults.Commands})
	for name, lines := range map[string][]string{
		"the leader waits for its own disk": {
			"slow-disk n1 400ms",
			`expect explain city Rome -o json matches 'committed after 4\d\d ms, .* waits for its own disk'`,
		},
		"a slow leader hands over": {
			"slow-disk n1 1500ms", "put b 1", "put b 2", "put b 3",
			`expect why election matches 'because n1, the leader of term 2, had a slow disk and asked n[23] to take'`,
			`expect events -o plain contains '3 syncs of its disk in a row took over 1.00 s each'`,
		},
		"a partition costs a timeout": {
			"isolate n1", "expect put b 1 -at n2 succeeds within 10s",
			`expect why election matches 'no leader for 1\.\d\d s, counted from the last known contact with n1'`,
		},
		"a restart forgets the commit index": {
			"kill n3", "kill n2 -y", "restart n1",
			`expect log n1 -o csv matches 'put a,not known to be committed'`,
		},
		"only the leader has an entry": {
			"isolate n1", "expect put b 1 -at n1 fails",
			`expect log n1 -o csv matches 'put b,not committed'`,
			`expect log -o json contains '"state":"not committed"'`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := transcript.Start(t, all, 3)
				var out strings.Builder
				s.Out.Out, s.Err.Out = &out, &out
				setup := []string{"expect events -o plain contains 'made n3 a voter' within 10s", "put a 1"}
				for _, line := range append(setup, lines...) {
					if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
						t.Fatalf("%s: exit code %d\n%s", line, code, &out)
					}
				}
			})
		})
	}
}

// startFollowing runs `events -follow` and returns its lines.
func startFollowing(t *testing.T, ctx context.Context, env *command.Env) (*bufio.Scanner, chan error) {
	t.Helper()
	answer, err := env.Ask(ctx, "events -follow")
	if err != nil {
		t.Fatal(err)
	}
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- (&print.Printer{Out: w, Format: print.Table}).Value(answer, 0)
		w.Close()
	}()
	return bufio.NewScanner(r), ended
}

// await reads lines until all texts have come, in this order.
func await(t *testing.T, lines *bufio.Scanner, texts ...string) {
	t.Helper()
	for _, text := range texts {
		for !strings.Contains(lines.Text(), text) {
			if !lines.Scan() {
				t.Fatalf("the events ended before %q", text)
			}
		}
	}
}
