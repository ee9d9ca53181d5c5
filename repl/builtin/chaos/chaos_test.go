//go:build slow

package chaos_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	"kv/repl/builtin/chaos"
	"kv/repl/check"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/browse"
	"kv/repl/shelltest/testfilter"
	"kv/repl/shelltest/testjob"
	"kv/repl/shelltest/transcript"
)

func TestMain(m *testing.M) {
	testjob.Supervise()
	testsched.Spread()
	goleak.VerifyTestMain(m)
}

var table = command.Table{{Title: "Checking", Commands: chaos.Commands}}

func TestTranscripts(t *testing.T) { transcript.Run(t, table) }

// run runs a line and returns what it printed.
func run(t *testing.T, s *script.Session, line string) (code int, out, errs string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var o, e bytes.Buffer
	s.Out.Out, s.Err.Out = &o, &e
	code, _ = s.Run(ctx, line)
	return code, o.String(), e.String()
}

// runUntilOutput runs a line, and stops it as soon as it prints something.
func runUntilOutput(t *testing.T, s *script.Session, line string) (code int, out, errs string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var o, e bytes.Buffer
	s.Out.Out, s.Err.Out = io.MultiWriter(&o, onWrite(cancel)), &e
	code, _ = s.Run(ctx, line)
	return code, o.String(), e.String()
}

// onWrite is a writer that calls a function.
type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{"load ": "stop", "chaos -faults kill": "kill kill-all", "check -h": "-html"} {
		words := strings.Split(line, " ")
		last := len(words) - 1
		if got := strings.Join(table.Complete(t.Context(), &command.Env{}, words[:last], words[last], nil), " "); got != want {
			t.Errorf("%q is completed by %q, want %q", line, got, want)
		}
	}
}

// drawing is what a browser shows of a page of check.
type drawing struct {
	Bars, Wrong int      // operations, and those that cannot come next
	Texts       []string // on the bars
	Marked      []string // the operations that prove the violation
}

// A follower that is cut off answers stale reads with old data. The check shows this, also in a browser,
// and that only stale reads are wrong.
func TestOldAnswersAreFound(t *testing.T) {
	s := transcript.Start(t, table, 3)
	p := s.Env.Playground
	names := p.Names()
	follower := names[slices.IndexFunc(names, func(n string) bool { return n != p.Leader() })]
	if err := p.Break(fault.Fault{Kind: fault.Isolate, Node: follower}); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := run(t, s, "load 1000 -clients 3 -keys 1 -mix put,get -stale"); code != 0 {
		t.Fatal(errs)
	}
	file := filepath.Join(t.TempDir(), "page.html")
	var code int
	var out, errs string
	for end := time.Now().Add(20 * time.Second); code != print.ExitViolated && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		code, out, errs = run(t, s, "check -html "+file)
	}
	if code != print.ExitViolated || !strings.Contains(errs, "Without the stale reads") || strings.Count(out, `get "load/`) == 0 {
		t.Fatalf("exit code %d:\n%s%s", code, out, errs)
	}
	if code, _, errs := run(t, s, "load stop; check -without-stale"); code != 0 {
		t.Errorf("without stale reads: %s", errs)
	}
	t.Run("page", func(t *testing.T) { checkPage(t, file, out) })
}

// After a violation a load goes on without errors, the prompt shows the violation, and the results can be
// reset.
func TestLoadAfterViolation(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 1)
		s.Env.History = check.NewHistory(100)
		for _, revision := range []uint64{9, 8} { // the second answer is older
			read := s.Env.History.Begin(check.Operation{Kind: check.Get, Key: "a"})
			read.Get(client.GetResult{KV: &client.KeyValue{ModRevision: revision}}, nil)
		}
		if code, _, errs := run(t, s, "load 1000 -mix put"); code != 0 { // reads may time out on a busy machine
			t.Fatal(errs)
		}
		shown := func() bool { return strings.Contains(strings.Join(s.Env.State.Status(), ""), "not linearizable") }
		for end := time.Now().Add(20 * time.Second); !shown(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the prompt shows %q", s.Env.State.Status())
			}
		}
		for _, c := range []struct {
			line, want string
			code       int
		}{
			{"load -o json", `"errors":[]`, 0},
			{"check", "results are not recorded", print.ExitViolated},
			{"check -reset", "load stop", 1},
			{"load stop; check -reset", "NOT linearizable", print.ExitViolated},
			{"check", "nothing to check", print.ExitNoAnswer},
		} {
			if code, out, errs := run(t, s, c.line); code != c.code || !strings.Contains(out+errs, c.want) {
				t.Errorf("%s: exit code %d:\n%s%s", c.line, code, out, errs)
			}
		}
	})
}

// checkPage opens the page of a violation that the terminal showed as well.
func checkPage(t *testing.T, file, terminal string) {
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	drawn := browse.Look[drawing](t, page, `(() => {
		const texts = [...document.querySelectorAll("#canvas .history-text")].map(e => e.textContent)
		return {
			Bars: document.querySelectorAll("#canvas .history-rect").length,
			Wrong: document.querySelectorAll("#canvas .linearization-invalid").length,
			Texts: texts, Marked: texts.filter(t => /^\d+: /.test(t)),
		}
	})()`)
	shown := strings.Count(terminal, "load/")
	if drawn.Bars < shown || drawn.Wrong == 0 || shown == 0 || len(drawn.Marked) != shown {
		t.Errorf("the page shows %+v, and the terminal\n%s", drawn, terminal)
	}
}

// A load needs a majority, not all members.
func TestLoadWithoutTheFirstMember(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, table, 3)
		if err := s.Env.Playground.Kill(t.Context(), s.Env.Playground.Names()[0]); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := s.Env.Client.Get(ctx, "k"); err != nil { // waits for a leader
			t.Fatal(err)
		}
		for _, line := range []string{"load 100", "load 100 -stale"} {
			if code, out, errs := run(t, s, line+"; load stop"); code != 0 {
				t.Errorf("%s: exit code %d:\n%s%s", line, code, out, errs)
			}
		}
	})
}

func TestChaos(t *testing.T) {
	s := transcript.Start(t, table, 3)
	// With this seed, fail-disk n1 is the first fault. A slow machine may not get to the later ones.
	code, out, errs := run(t, s, "chaos -seed 188 -for 3s -clients 3 -mix put=40,get=30,cas=10,delete=5,txn=15")
	if code != 0 || !strings.Contains(out, "fail-disk n1") || !strings.Contains(out, "PASS  ") ||
		!strings.Contains(out, "Repeat the run with: chaos -seed 188 -for 3s") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
	// A run that is stopped has no result, and JSON is complete nevertheless.
	code, out, errs = runUntilOutput(t, s, "chaos -for 1m -o json")
	if code != print.ExitNoAnswer || !strings.HasSuffix(out, "]\n") || !strings.Contains(errs, "NO RESULT") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
	code, out, errs = run(t, s, "chaos -for 1s -delay 1ms | "+testfilter.FirstLine)
	if code != 0 || strings.Count(out, "\n") != 1 {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
	if left := s.Env.Playground.Faults(); len(left) > 0 {
		t.Errorf("these faults are left: %v", left)
	}
}
