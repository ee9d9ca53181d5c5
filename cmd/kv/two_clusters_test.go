package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// A copy of n1 is recovered at another address, and then the old members return one after the other.
func TestRecoveredCopyBesideTheOldCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin := newAccount(t)
	n1, n2, copied := admin.bootstrap(t), newMember(t, "n2"), newMember(t, "n1")
	join := strings.Replace(suggested(t, admin.kv(t, n1.tokenCommand(t)).out), "-host HOST", "-host 127.0.0.1", 1)
	n2.start(t, n2.environment(), strings.Fields(join)[1:]...)
	n2.waitWritten(t, "n2 is a member")
	// The login learns of n2, although it does not have that address, because the same cluster answers at n1.
	if r := admin.kv(t, "members -addr", n2.address()); r.code != 0 || r.err != "" {
		t.Errorf("members at n2: %+v", r)
	}
	admin.kv(t, "context list -logins -o json").expect(t, 0, n2.address())
	n1.kill(t)
	n2.kill(t)

	must(t, os.CopyFS(copied.dir, os.DirFS(n1.dir)))
	admin.kv(t, "recover -y -data-dir", copied.dir).expect(t, 0,
		"if this directory is a copy, keep the original n1 off")
	probes := fmt.Sprint("127.0.0.1:", freePort(t))
	copied.start(t, copied.environment(), "-metrics-addr", probes)
	copied.ready(t)
	admin.kv(t, "put k copy -addr", copied.address()).expect(t, 0)
	admin.kv(t, "members -addr", copied.address()).expect(t, 0, "commands without an address still go to")
	admin.kv(t, "put k plain").expect(t, 1, "no member can be reached: "+n1.address())

	n2.start(t, nil)
	n2.waitWritten(t, "serves no clients")
	n2.kill(t)
	n2.start(t, nil)
	n2.waitWritten(t, "n2 runs, but")
	if text := n2.text(); strings.Contains(text, "Open a shell") || strings.Contains(text, "msg=ready") {
		t.Errorf("a member that is given up says that it is ready:\n%s", text)
	}

	n1.start(t, nil)
	n2.waitWritten(t, "serves clients again")
	for _, m := range []*member{n2, copied} {
		waitFor(t, "the warning", func() (bool, any) {
			r := admin.kv(t, "health -addr", m.address())
			return r.code == 0 && strings.Contains(r.out, "has split a second cluster"), r
		})
	}
	if _, page := httpGet(t, probes, "/metrics"); !strings.Contains(page, "\nkv_other_cluster_silence_seconds{") {
		t.Errorf("no metric names the other cluster:\n%s", page)
	}

	admin.kv(t, "context add new", copied.address()).expect(t, 0)
	admin.kv(t, "context use new").expect(t, 0)
	admin.prints(t, "copy", "get k")
}

// n3 has not met the recovered cluster. Its `health` says what has happened to n2.
func TestHealthNamesGivenUpMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	for _, m := range all {
		kv(t, nil, "snapshot", m.name, "-addr", m.address()).expect(t, 0) // it keeps the others' client addresses
	}
	for _, m := range all {
		m.kill(t)
	}
	survivor, givenUp, unaware := all[0], all[1], all[2]
	kv(t, nil, "recover", "-y", "-data-dir", survivor.dir).expect(t, 0)
	survivor.start(t, nil)
	givenUp.start(t, nil)
	givenUp.waitWritten(t, "serves no clients")
	survivor.kill(t)
	unaware.start(t, nil)
	unaware.ready(t)
	r := kv(t, nil, "health", "-addr", unaware.address())
	if !strings.Contains(r.out, "this member was replaced") || strings.Contains(r.out, "a node of another cluster") {
		t.Errorf("health: %+v", r)
	}
}

// A client writes to a node with a mistaken -bootstrap while that node checks its -join. Either the node exits and no
// write was confirmed, or it goes on and says how to save its keys.
func TestWriteWhileJoinIsChecked(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	other := sharedCluster(t)
	for range testsched.Size(t, 2, 60) {
		m := newMember(t, "n2")
		m.start(t, m.environment(), "-bootstrap")
		m.ready(t)
		m.kill(t)
		m.start(t, m.environment(), "-join", other)
		ctx, cancel := context.WithCancel(t.Context())
		confirmed := make(chan bool)
		go func() {
			for ctx.Err() == nil {
				c, err := client.Dial([]string{m.address()}, client.WithConnectTimeout(time.Millisecond))
				if err == nil {
					_, err = c.Put(ctx, "k", nil)
					c.Close()
				}
				if err == nil {
					confirmed <- true
					return
				}
			}
			confirmed <- false
		}()
		waitFor(t, "the advice", func() (bool, any) { return strings.Contains(m.text(), "export"), m.text() })
		cancel()
		if <-confirmed && strings.Contains(m.text(), "nothing to export") {
			t.Fatalf("the node has confirmed a write:\n%s", m.text())
		}
		if strings.Contains(m.text(), "kv export") {
			m.kill(t)
		}
	}
}
