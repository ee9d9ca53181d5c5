package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/check"
	"kv/repl/load"
)

// TestThreeNodes talks to a cluster of processes, and stops, kills and restarts its members.
func TestThreeNodes(t *testing.T) {
	t.Parallel()
	all := newTrio(t)
	var members result
	waitFor(t, "a list of members outside an election", func() (bool, any) {
		members = kv(t, nil, "members", "-addr", all[2].address(), "-o", "table", patiently)
		return !strings.Contains(members.out, "candidate"), members
	})
	for _, m := range all {
		if row := fmt.Sprintf(`(?m)^%s +(leader|follower) .*127\.0\.0\.1:%d`, m.name, m.kv); !regexp.MustCompile(row).MatchString(members.out) {
			t.Errorf("no row %s in\n%s", row, members.out)
		}
	}
	for i, m := range all {
		kv(t, []string{"KV_ADDR=" + m.address()}, "put", "key", m.name, patiently).expect(t, 0)
		r := kv(t, []string{"KV_ADDR=no:such:address"}, "get", "key", "-addr="+all[(i+1)%3].address(), patiently)
		if r.code != 0 || r.out != m.name+"\n" {
			t.Errorf("another member answers %+v, want %s", r, m.name)
		}
	}

	// A leader that is told to stop hands over first.
	c := connect(t, all...)
	leader := waitLeader(t, all...)
	leader.signal(t, syscall.SIGTERM)
	if code := leader.wait(t); code != 0 {
		t.Errorf("SIGTERM ends the leader with exit code %d", code)
	}
	waitLeader(t, others(all, leader)...)
	put(t, c, "key", "while one is away")

	// A restart needs nothing but the data directory.
	leader.start(t, nil)
	leader.ready(t)
	getAtRestarted(t, c, leader, "key", "while one is away")

	// A service file repeats the flags of the first start.
	n1, n3 := all[0], all[2]
	n1.kill(t)
	n1.start(t, n1.environment(), "-bootstrap")
	n1.waitWritten(t, "ignoring -bootstrap")
	n1.ready(t)
	n3.kill(t)
	n3.start(t, nil, append(n3.flags(), "-join", all[1].address())...)
	n3.waitWritten(t, "not joining")
	n3.ready(t)
	waitVoters(t, c, 3)
	getAtRestarted(t, c, n3, "key", "while one is away")
}

// TestExitCodes: scripts tell by the exit code what became of a command.
func TestExitCodes(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	leader := waitLeader(t, all...)
	at := []string{"KV_ADDR=" + leader.address()}
	kv(t, at, "put", "k", "v", patiently).expect(t, 0)
	kv(t, at, "put", "k", "w", "-if-absent", patiently).expect(t, 1, "Nothing was changed.")
	kv(t, at, "put").expect(t, 2, "KEY is missing")
	kv(t, at, "get", "nope", "-o", "json", patiently).expect(t, 3, `"exit_code":3}`)

	// Writes go on until one of them has left the leader and cannot be confirmed.
	leader = waitLeader(t, all...) // a busy machine may have caused an election
	at = []string{"KV_ADDR=" + leader.address()}
	writer := kvCommand(t, at, "repl", "-o", "json")
	in, err := writer.StdinPipe()
	must(t, err)
	wait := launch(t, writer)
	go func() {
		for err == nil { // until the writer has ended
			_, err = io.WriteString(in, strings.Repeat("put k w\n", 100))
		}
	}()
	c := connect(t, leader)
	waitFor(t, "a write", func() (bool, any) {
		got, err := c.Get(t.Context(), "k")
		return err == nil && string(got.KV.Value) == "w", err
	})
	for _, m := range others(all, leader) {
		m.signal(t, sigStop)
	}
	wait().expect(t, 4, `"outcome":"unknown"`, `"exit_code":4}`)

	waitFor(t, "the leader to step down", func() (bool, any) {
		st, err := c.Status(t.Context(), leader.address())
		return err == nil && st.Role != client.RoleLeader, st.Role
	})
	// TestWriteWithoutMajority in package repl has the write, whose outcome depends on time.
	kv(t, at, "get", "k", "-o", "json").expect(t, 5, `"exit_code":5}`)
}

func TestAddAndRemoveNode(t *testing.T) {
	t.Parallel()
	n1, n2 := newMember(t, "n1"), newMember(t, "n2")
	n1.start(t, n1.environment(), "--bootstrap", "--cluster", "lab", steadyLeader)
	n1.ready(t)
	n2.start(t, nil, append(n2.flags(), steadyLeader)...)
	n2.waitWritten(t, "type: join "+n2.address())
	kv(t, nil, "get", "k", "-addr", n2.address()).expect(t, 1, "does not belong to a cluster")
	kv(t, nil, "repl", n1.address(), "-c", "put k v; join "+n2.address()).expect(t, 0)
	n2.ready(t)
	waitVoters(t, connect(t, n1), 2)
	kv(t, nil, "get", "k", "-at", "n2", "-addr", n1.address()).expect(t, 0, "v\n")

	n3 := newMember(t, "n3")
	n3.start(t, nil, append(n3.flags(), "-join", n1.address(), "-advertise", n2.address())...)
	if code := n3.wait(t); code != 1 || !strings.Contains(n3.text(), `member "n2" runs at`) {
		t.Errorf("a node that advertises the address of another one ends with exit code %d and writes\n%s", code, n3.text())
	}

	kv(t, nil, "remove", "n2", "-addr", n1.address()).expect(t, 0)
	if code := n2.wait(t); code != 1 || !strings.Contains(n2.text(), "was removed") {
		t.Errorf("a removed node ends with exit code %d and writes\n%s", code, n2.text())
	}
	kv(t, []string{"DATA_DIR=" + n2.dir}, "node").expect(t, 1, "was removed", n2.dir)
	kv(t, nil, "get", "k", "-addr", n1.address()).expect(t, 0, "v\n")
}

// TestMixedUpClusters: a node of one cluster comes back at the address of a member of another one. The
// two do not take each other for theirs.
func TestMixedUpClusters(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	b := newTrio(t)
	cb := connect(t, b...)
	put(t, cb, "k", "of B")
	a := newMember(t, "a1")
	a.start(t, a.environment(), "-bootstrap", "-cluster", "other")
	a.ready(t)
	put(t, connect(t, a), "k", "of A")

	a.kill(t)
	lost := b[2]
	lost.kill(t)
	moved := &member{name: a.name, dir: a.dir, kv: lost.kv, raft: lost.raft}
	moved.start(t, moved.environment())
	moved.ready(t)
	get(t, connect(t, moved), "k", "of A")
	rest := connect(t, b[0], b[1])
	put(t, rest, "while mixed up", "x")
	waitVoters(t, rest, 2)
	kv(t, nil, "join", moved.address(), "-addr", b[0].address()).expect(t, 1, `cluster "other"`)

	moved.kill(t)
	lost.start(t, nil)
	a.start(t, a.environment())
	a.ready(t)
	waitVoters(t, rest, 3)
	getAtRestarted(t, rest, lost, "while mixed up", "x")
	ca := connect(t, a)
	get(t, ca, "k", "of A")
	if got, err := ca.Get(t.Context(), "while mixed up"); err != nil || got.KV != nil {
		t.Errorf("cluster A has a key of cluster B: %v, %v", got.KV, err)
	}
	if _, err := ca.Status(t.Context(), lost.name); !errors.Is(err, client.ErrMemberNotFound) {
		t.Errorf("cluster A knows a member of cluster B: %v", err)
	}
}

// TestKilledLeaders: kill -9 of one leader after the other loses no confirmed write, and no read is old.
func TestKilledLeaders(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	history := check.NewHistory(0)
	cfg := load.Config{KV: []*client.Client{connect(t, all...), connect(t, all...)}, Clients: 4, Keys: 200, Prefix: "load/", Rate: 500,
		Mix: load.Mix{load.Put: 2, load.Get: 1}, Seed: rand.Uint64(), History: history}
	t.Logf("seed %d", cfg.Seed)
	l, err := load.Start(t.Context(), cfg)
	must(t, err)
	defer l.Stop()
	progress := func() {
		t.Helper()
		before := l.Report().All.OK
		waitFor(t, "100 more operations", func() (bool, any) { r := l.Report(); return r.All.OK >= before+100, r.Errors })
	}
	for range 3 {
		progress()
		leader := waitLeader(t, all...)
		leader.kill(t)
		progress()
		leader.start(t, nil)
		leader.ready(t)
	}
	progress()
	l.Stop()
	c := connect(t, all...)
	for i := range cfg.Keys { // nothing else would notice now that a write is lost
		key := fmt.Sprintf("load/%03d", i)
		p := history.Begin(check.Operation{Kind: check.Get, Key: key})
		got, err := c.Get(t.Context(), key)
		p.Get(got, err)
		must(t, err)
	}
	if r := history.Check(); !r.Linearizable || r.Operations < 700 {
		t.Errorf("%d operations are linearizable: %t; %s", r.Operations, r.Linearizable, r.Reason)
	}
}

// TestPausedLeader: a leader that was stopped, as by the lid of a laptop, wakes up and still takes itself
// for the leader. The reads that wait in its sockets are the first that it sees.
func TestPausedLeader(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const key = "laptop"
	all := newTrio(t)
	put(t, connect(t, all...), key, "old")
	paused := waitLeader(t, all...)
	readers := make([]*client.Client, 4)
	sent := make([]atomic.Int32, len(readers)) // how many requests for the key each reader has written to its socket
	for i := range readers {
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			return &countingConn{conn, []byte(key), &sent[i]}, err
		}
		c, err := client.Dial([]string{paused.address()},
			client.WithTimeout(mostWait), client.WithDialOptions(grpc.WithContextDialer(dial)))
		must(t, err)
		defer c.Close()
		readers[i] = c
		get(t, readers[i], key, "old", client.At(paused.address())) // connected now
	}
	paused.signal(t, sigStop)
	rest := others(all, paused)
	waitLeader(t, rest...)
	put(t, connect(t, rest...), key, "new")

	values := make(chan string, len(readers))
	for i, c := range readers {
		sent[i].Store(0)
		go func() {
			got, err := c.Get(t.Context(), key, client.At(paused.address()))
			if err != nil {
				values <- err.Error()
				return
			}
			values <- string(got.KV.Value)
		}()
		waitFor(t, "the read to be sent", func() (bool, any) { return sent[i].Load() > 0, i })
	}
	paused.signal(t, sigContinue)
	for range readers {
		if value := <-values; value != "new" {
			t.Errorf("the leader that was paused reads %q", value)
		}
	}
}

// countingConn counts the writes that contain a text, once they have ended.
type countingConn struct {
	net.Conn
	text   []byte
	writes *atomic.Int32
}

func (c *countingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if bytes.Contains(p[:n], c.text) {
		c.writes.Add(1)
	}
	return n, err
}
