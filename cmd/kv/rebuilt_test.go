package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// This file follows kv's advice about a machine that has lost its data, up to a put that works.

// removeFiles does what rm does without -r.
func removeFiles(t *testing.T, dir string) {
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if !e.IsDir() {
			must(t, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
}

func TestFounderWithoutItsFilesJoinsAgain(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	n1, n2 := all[0], all[1]
	put(t, connect(t, all...), "k", "v")
	n1.kill(t)
	removeFiles(t, n1.dir)
	kv(t, n1.environment(), "node", "-bootstrap").expect(t, 1, "FORMAT is missing", "from another member")

	format, err := os.ReadFile(filepath.Join(n2.dir, "FORMAT"))
	must(t, errors.Join(err, os.WriteFile(filepath.Join(n1.dir, "FORMAT"), format, 0o600)))
	advice := []string{"voters: n1", ", n2", ", n3", "-join or -peers and not -bootstrap"} // n3 may have joined first
	kv(t, n1.environment(), "node", "-bootstrap").expect(t, 1, advice...)
	kv(t, n1.environment(), "recover", "-y").expect(t, 1, advice...)

	kv(t, nil, "remove", "n1", "-y", "-addr", n2.address(), patiently).expect(t, 0)
	must(t, os.Rename(n1.dir, filepath.Join(t.TempDir(), "away")))
	n1.start(t, n1.environment(), "-join", n2.address())
	n1.ready(t)
	c := connect(t, n1)
	waitVoters(t, c, 3)
	get(t, c, "k", "v")
	put(t, c, "k", "w")
}

func TestRebuiltMachineWarnsOfItsFormerSelf(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := newTrio(t)
	n1, n2, n3 := all[0], all[1], all[2]
	n1.kill(t)
	n4 := &member{name: "n4", dir: t.TempDir(), kv: n1.kv, raft: n1.raft}
	n4.start(t, n4.environment(), "-join", n2.address())
	n4.waitWritten(t, "If n1 is gone for good, run `kv remove n1`.")
	c := connect(t, n2, n4)
	waitVoters(t, c, 3)

	// Nobody has followed the advice yet, so the next failure stops writes.
	n3.kill(t)
	waitFor(t, "health to name n3", func() (bool, any) {
		r := kv(t, nil, "health", "-addr", n2.address())
		if strings.Contains(r.out, "n1@") {
			t.Fatalf("health shows an ID as an address: %s", r.out)
		}
		return strings.Contains(r.out, "the other members cannot connect to it"), r
	})

	n3.start(t, nil)
	waitVoters(t, c, 3)
	kv(t, nil, "remove", "n1", "-y", "-addr", n2.address(), patiently).expect(t, 0)
	n3.kill(t)
	put(t, c, "k", "v")
}

// n2 is left of the old cluster when the restore begins. It has no majority, so n1 cannot join it.
func TestRestoreThatHasSeenAnOldMemberIsRunAgain(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	n1, n2, backup := newMember(t, "n1"), newMember(t, "n2"), filepath.Join(t.TempDir(), "full.kv")
	env := []string{"KV_PEERS=" + n1.address() + "," + n2.address(), "KV_ADDR=" + n1.address()}
	startEmpty := func(m *member) {
		m.dir = t.TempDir()
		m.start(t, env, m.flags()...)
	}
	startEmpty(n1)
	startEmpty(n2)
	kv(t, env, "init", n1.address()).expect(t, 0)
	kv(t, env, "put", "k", "v", patiently).expect(t, 0)
	kv(t, env, "backup", backup, "-full", patiently).expect(t, 0)
	n1.kill(t)
	startEmpty(n1)

	restore := background(t, "init", n1.address(), "-from", backup)
	restore.waitWritten(t, "has seen a cluster")
	n2.kill(t)
	startEmpty(n2)
	restore.waitWritten(t, "waits for `kv init`. This command has seen a cluster, so it will not create one. "+
		"If that cluster is gone, run the command again.")
	restore.kill(t)

	kv(t, env, "init", n1.address(), "-from", backup).expect(t, 0, "Restored 1 key")
	c := connect(t, n1, n2)
	get(t, c, "k", "v")
	put(t, c, "k", "w")
}
