package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/shelltest/testjob"
)

const (
	// actAsKV in the environment makes the test binary kv itself: its processes need no build, and
	// have the race detector, too.
	actAsKV = "KV_TEST_ACT_AS_KV"
	// mostWait is how long a test waits for what has to happen.
	mostWait = time.Minute
)

func TestMain(m *testing.M) {
	// These two settings also apply to the processes that act as kv.
	testsched.SkipSyncs()
	completionWait = mostWait

	terminalPrograms.Play()
	if os.Getenv(actAsKV) != "" {
		if slices.Contains(os.Args, "playground") {
			testsched.Spread()
		}
		main()
	}
	testjob.Supervise()
	home, err := os.MkdirTemp("", "kv-home")
	if err == nil {
		err = isolate(home)
	}
	if err != nil {
		panic(err)
	}
	restoreSignals()
	testsched.Overlap()
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" { // Linux counts this process's memory in the peak of a child
		testsched.Spread()
		testsched.CollectLess()
	}
	code := m.Run()
	if shared.cluster != nil {
		shared.cluster.Close()
	}
	os.RemoveAll(home)
	os.Exit(code)
}

// shared is a playground of three nodes for all tests that do not break it. Each uses keys of its own.
var shared struct {
	once    sync.Once
	cluster *playground.Cluster
	err     error
}

// sharedCluster returns the addresses of the shared playground.
func sharedCluster(t testing.TB) string {
	t.Helper()
	shared.once.Do(func() {
		keepLeader := func(c *node.Config) { c.HeartbeatTimeout = 10 * time.Second }
		shared.cluster, shared.err = playground.Open(context.Background(), playground.Config{FreePorts: true, Tune: keepLeader})
	})
	must(t, shared.err)
	return strings.Join(shared.cluster.Addresses(), ",")
}

// oneNode starts a cluster of one node, and returns its address and a client.
func oneNode(t *testing.T) (string, *client.Client) {
	t.Helper()
	cluster, err := playground.Open(context.Background(), playground.Config{Nodes: 1, FreePorts: true})
	must(t, err)
	t.Cleanup(func() { cluster.Close() })
	keys, err := client.Dial(cluster.Addresses(), client.WithTimeout(mostWait))
	must(t, err)
	t.Cleanup(func() { keys.Close() })
	return cluster.Addresses()[0], keys
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitFor waits until cond holds. state tells how things are, for the message if it never does.
func waitFor(t testing.TB, what string, cond func() (ok bool, state any)) {
	t.Helper()
	for deadline := time.Now().Add(mostWait); ; time.Sleep(20 * time.Millisecond) {
		ok, state := cond()
		if ok {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited %s for %s; now: %v", mostWait, what, state)
		}
	}
}

// result is what a command leaves behind.
type result struct {
	code     int
	out, err string
}

// expect fails the test unless the command ended with code, and its output or its errors have the texts.
func (r result) expect(t testing.TB, code int, texts ...string) {
	t.Helper()
	if r.code != code {
		t.Errorf("exit code %d, want %d\noutput: %s\nerrors: %s", r.code, code, r.out, r.err)
	}
	for _, text := range texts {
		if !strings.Contains(r.out+r.err, text) {
			t.Errorf("%q is missing in\noutput: %s\nerrors: %s", text, r.out, r.err)
		}
	}
}

// call runs a command of kv in this process.
func call(t testing.TB, stdin string, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer time.AfterFunc(mostWait, cancel).Stop() // a deadline would replace -timeout
	var out, errs bytes.Buffer
	code := run(ctx, args, streams{strings.NewReader(stdin), &out, &errs})
	return result{code, out.String(), errs.String()}
}

// kv runs a command of kv as a process.
func kv(t testing.TB, env []string, args ...string) result {
	t.Helper()
	return finish(t, kvCommand(t, env, args...))
}

// kvCommand makes a process of kv in a directory of its own.
func kvCommand(t testing.TB, env []string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Dir = t.TempDir()
	// The race detector would let each process sleep for a second at its end.
	cmd.Env = append(os.Environ(), actAsKV+"=1", "GORACE=atexit_sleep_ms=0")
	cmd.Env = append(cmd.Env, "HOME="+cmd.Dir, "USERPROFILE="+cmd.Dir)
	prepareForSignals(cmd)
	cmd.Env = append(cmd.Env, env...)
	return cmd
}

// finish runs a program to its end.
func finish(t testing.TB, cmd *exec.Cmd) result {
	t.Helper()
	return launch(t, cmd)()
}

// launch starts a program, and returns a function that waits for its end. It kills a program that has written
// nothing for mostWait, so a long script may take as long as a busy machine needs.
func launch(t testing.TB, cmd *exec.Cmd) (wait func() result) {
	t.Helper()
	var out, errs bytes.Buffer
	killer := time.AfterFunc(mostWait, func() { cmd.Process.Kill() })
	cmd.Stdout, cmd.Stderr = progress{&out, killer}, progress{&errs, killer}
	err := cmd.Start()
	if err != nil {
		killer.Stop()
		t.Fatal(err)
	}
	return func() result {
		defer killer.Stop()
		err := cmd.Wait()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatalf("run %q: %v", cmd.Args, err)
		}
		return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
	}
}

// progress is an output of a program. Each write to it restarts a timer of mostWait.
type progress struct {
	io.Writer
	timer *time.Timer
}

// Write implements io.Writer.
func (p progress) Write(b []byte) (int, error) {
	p.timer.Reset(mostWait)
	return p.Writer.Write(b)
}
