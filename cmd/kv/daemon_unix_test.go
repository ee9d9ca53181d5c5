//go:build unix

package main

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
)

// TestNodeOutlivesItsOutput: the output of a node is full from the start, then its reader ends, and its terminal
// closes.
func TestNodeOutlivesItsOutput(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	must(t, err)
	must(t, w.SetWriteDeadline(time.Now().Add(100*time.Millisecond)))
	w.Write(make([]byte, 1<<20)) // until the pipe is full
	n1, c := startWithFullOutput(t, w)

	must(t, r.Close())
	n1.signal(t, syscall.SIGHUP)
	n1.signal(t, syscall.SIGTTOU)
	kv(t, nil, "snapshot", "n1", "-addr", n1.address()).expect(t, 0) // which is logged
	put(t, c, "k", "without an output")
	n1.signal(t, syscall.SIGTERM)
	if code := n1.wait(t); code != 0 {
		t.Errorf("the node ends with %s", n1.cmd.ProcessState)
	}
}

// TestNohup: other commands end with their terminal, but not under nohup.
func TestNohup(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	nohup, err := exec.LookPath("nohup")
	if err != nil {
		t.Skip(err)
	}
	addr := sharedCluster(t)
	cmd := kvCommand(t, nil, "repl", addr, "-c", "put nohup/started 1; expect get nohup/hung-up contains yes within 1m")
	cmd.Path, cmd.Args = nohup, append([]string{"nohup"}, cmd.Args...)
	wait := launch(t, cmd)
	waitFor(t, "the script to start", func() (bool, any) {
		r := call(t, "", "get", "nohup/started", "-addr", addr)
		return r.code == 0, r
	})
	must(t, cmd.Process.Signal(syscall.SIGHUP))
	call(t, "", "put", "nohup/hung-up", "yes", "-addr", addr).expect(t, 0)
	wait().expect(t, 0)
}
