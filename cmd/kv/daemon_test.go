package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
)

func TestOutputDropsWhatDoesNotFit(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	o := newOutput(w)
	o.report = func(writes int) { fmt.Fprintln(o, "dropped", writes) }
	const lines = 3 * maxUnwritten >> 10
	for range lines {
		io.WriteString(o, strings.Repeat("x", 1023)+"\n")
	}
	read := make(chan []byte)
	go func() { text, _ := io.ReadAll(r); read <- text }()
	waitFor(t, "the end of the writes", func() (bool, any) {
		o.mu.Lock()
		defer o.mu.Unlock()
		return o.idle == nil, len(o.waiting)
	})
	w.Close()
	text := <-read
	written, dropped := bytes.Count(text, []byte("x\n")), 0
	for line := range strings.Lines(string(text)) {
		var n int
		fmt.Sscanf(line, "dropped %d", &n)
		dropped += n
	}
	if written < lines/3 || dropped < lines/3 || written+dropped != lines {
		t.Errorf("of %d lines, %d were written and %d reported as dropped", lines, written, dropped)
	}
}

// TestServiceLinks: Kubernetes sets variables for Services named kv and raft.
func TestServiceLinks(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	n1.kill(t)
	n1.start(t, []string{"DATA_DIR=" + n1.dir, "KV_PORT=tcp://127.0.0.1:1", "RAFT_PORT=udp://127.0.0.1:2"})
	for _, text := range []string{"ignoring $KV_PORT", "ignoring $RAFT_PORT", "kv repl " + n1.address()} {
		n1.waitWritten(t, text)
	}
	n1.kill(t)
	kv(t, []string{"DATA_DIR=" + n1.dir, "NODE_ID=renamed"}, "node").expect(t, 1, "without -node-id")
}

// TestMembersStartInAnyOrder: n3 asks n2 before that is a member, and a wrong address does not stop it.
func TestMembersStartInAnyOrder(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	n1, n2, n3 := newMember(t, "n1"), newMember(t, "n2"), newMember(t, "n3")
	n2.start(t, n2.environment(), "-join", n1.address())
	n2.waitWritten(t, "cannot join yet")
	n3.start(t, n3.environment(), "-join", n2.address())
	n3.waitWritten(t, "does not belong to a cluster yet")
	n1.start(t, n1.environment(), "-bootstrap")
	n3.ready(t)

	n4 := newMember(t, "n4")
	n4.start(t, n4.environment(), "-join", net.JoinHostPort("127.0.0.1", fmt.Sprint(n1.raft))+", "+n1.address())
	n4.ready(t)
}

// TestSecuredJoinWithoutLeader: the member that is asked still takes a dead one for the leader.
func TestSecuredJoinWithoutLeader(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin := newAccount(t)
	n1, n2, n3 := admin.bootstrap(t), newMember(t, "n2"), newMember(t, "n3")
	token := func() string { return "KV_TOKEN=" + strings.TrimSpace(admin.kv(t, "token", patiently).out) }
	n2.start(t, append(n2.environment(), token()), "-join", n1.address())
	n2.waitWritten(t, "n2 is a member")
	env := append(n3.environment(), token())
	n1.kill(t)
	n3.start(t, env, "-join", n2.address())
	n3.waitWritten(t, "cannot join yet")
	n1.start(t, nil)
	n3.ready(t)
}

func TestExtraHosts(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment(), "-bootstrap", "-extra-hosts", "etcd,lb", "-extra-hosts", "*.kv.svc")
	n1.ready(t)
	for host, want := range map[string]int{"etcd": 200, "LB.:2379": 200, "kv-0.kv.svc": 200, "kv.svc": 403, "a.b.kv.svc": 403, "other": 403} {
		req, err := http.NewRequest(http.MethodGet, "http://"+n1.address()+"/version", nil)
		must(t, err)
		req.Host = host
		resp, err := http.DefaultClient.Do(req)
		must(t, err)
		if resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("Host: %s gets the status %d, want %d", host, resp.StatusCode, want)
		}
	}
}

// startWithFullOutput starts a node whose output is a full pipe, and writes a key. It closes output.
func startWithFullOutput(t *testing.T, output *os.File) (*member, *client.Client) {
	n1 := newMember(t, "n1")
	cmd := kvCommand(t, n1.environment(), "node", "-bootstrap")
	cmd.Stdout, cmd.Stderr = output, output
	n1.process = startCommand(t, cmd)
	must(t, output.Close())
	c := connect(t, n1)
	put(t, c, "k", "while the output is full")
	return n1, c
}
