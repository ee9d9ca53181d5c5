package main

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// withoutTemporaryFiles hides the files that a running node is about to rename. A copy would fail if it listed such a
// file before the rename, and opened it afterwards.
type withoutTemporaryFiles struct{ fs.FS }

func (w withoutTemporaryFiles) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(w.FS, name)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), ".tmp") }), err
}

// copyOf returns a node that has not run yet, with a copy of a member's data directory and other ports.
func copyOf(t *testing.T, m *member) *member {
	t.Helper()
	c := newMember(t, m.name)
	must(t, os.CopyFS(c.dir, withoutTemporaryFiles{os.DirFS(m.dir)}))
	return c
}

// endsAsCopyOf waits until the node stops because another one runs as the same member.
func (m *member) endsAsCopyOf(t *testing.T, other *member) {
	t.Helper()
	if code, reason := m.wait(t), fmt.Sprintf("already runs at 127.0.0.1:%d", other.raft); code != 1 || !strings.Contains(m.text(), reason) {
		t.Errorf("the node ended with exit code %d and wrote\n%s", code, m.text())
	}
}

func TestCopiedDataDirectory(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	c := connect(t, all...)
	leader := waitLeader(t, all...)
	for _, original := range []*member{leader, others(all, leader)[0]} {
		copied := copyOf(t, original)
		put(t, c, "k", "not in the copy of "+original.name)
		copied.start(t, copied.environment())
		copied.endsAsCopyOf(t, original)
		get(t, c, "k", "not in the copy of "+original.name)
	}
	waitVoters(t, c, 3)
}

// TestCopyOfPausedMember: a copy replaces an original that does not respond. Once that responds, it must not go on.
func TestCopyOfPausedMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	paused := others(all, waitLeader(t, all...))[0]
	paused.signal(t, sigStop)
	copied := copyOf(t, paused)
	copied.start(t, copied.environment())
	c := connect(t, append(others(all, paused), copied)...)
	waitFor(t, "the copy to be a member", func() (bool, any) {
		m, err := c.Members(t.Context())
		return slices.ContainsFunc(m.Members, func(m client.MemberStatus) bool { return m.KVAddress == copied.address() }), err
	})
	paused.signal(t, sigContinue)
	paused.endsAsCopyOf(t, copied)
	put(t, c, "k", "v")
	getAtRestarted(t, c, copied, "k", "v")
}

// TestAllMembersMove: no member is at the address that the others know.
func TestAllMembersMove(t *testing.T) {
	t.Parallel()
	move := func(t *testing.T, args func(first *member) []string, ports func(all []*member)) []*member {
		all := newTrio(t)
		put(t, connect(t, all...), "k", "v")
		for _, m := range all {
			m.kill(t)
		}
		ports(all)
		for _, m := range all {
			m.start(t, m.environment(), args(all[0])...)
			m.ready(t)
		}
		return all
	}
	untold := func(*member) []string { return nil }
	newPorts := func(all []*member) {
		for _, m := range all {
			m.kv, m.raft = freePort(t), freePort(t)
		}
	}
	check := func(t *testing.T, all []*member) {
		c := connect(t, all...)
		waitVoters(t, c, 3)
		get(t, c, "k", "v")
		waitFor(t, "the members to register", func() (bool, any) {
			table, err := c.Members(t.Context())
			right := func(m client.MemberStatus) bool {
				return slices.ContainsFunc(all, func(known *member) bool { return known.name == m.Name && known.address() == m.KVAddress })
			}
			return err == nil && !slices.ContainsFunc(table.Members, func(m client.MemberStatus) bool { return !right(m) }), table
		})
	}
	t.Run("told at start", func(t *testing.T) {
		t.Parallel()
		check(t, move(t, func(first *member) []string { return []string{"-join", first.address()} }, newPorts))
	})
	t.Run("to each other's addresses", func(t *testing.T) {
		t.Parallel()
		check(t, move(t, untold, func(all []*member) {
			n1, n2, n3 := all[0], all[1], all[2]
			n1.kv, n2.kv, n3.kv = n2.kv, n3.kv, n1.kv
			n1.raft, n2.raft, n3.raft = n2.raft, n3.raft, n1.raft
		}))
	})
	t.Run("told in the shell", func(t *testing.T) {
		t.Parallel()
		all := move(t, untold, newPorts)
		at := []string{"KV_ADDR=" + all[0].address()}
		waitFor(t, "the addresses tried in vain", func() (bool, any) {
			r := kv(t, at, "health")
			return r.code == 5 && strings.Count(r.out, "cannot connect") == 2 && strings.Count(r.out, "connection refused") == 2, r
		})
		kv(t, at, "join", all[1].address()).expect(t, 0, "n2")
		waitLeader(t, all[:2]...)
		kv(t, at, "join", all[2].address()).expect(t, 0, "n3")
		check(t, all)
	})
}

// TestSecondCluster: a member that lost its data is started with its first command, and creates another cluster.
func TestSecondCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	lost := all[0]
	lost.kill(t)
	must(t, os.RemoveAll(lost.dir))
	probes := fmt.Sprint("127.0.0.1:", freePort(t))
	lost.start(t, lost.environment(), "-bootstrap", "-metrics-addr", probes)
	lost.waitWritten(t, "members of another cluster take this node for one of theirs")
	expectNoKeysServed(t, lost, probes)
	kv(t, nil, "health", "-addr", lost.address()).expect(t, 1, "another cluster", "-join instead of -bootstrap", "not healthy")
	waitLeader(t, all[1:]...)
	kv(t, nil, "health", "-addr", all[1].address()).expect(t, 1, "another cluster", "-join instead of -bootstrap", "not healthy")
}
