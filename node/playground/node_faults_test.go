package playground

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	"kv/proto/kverr"
)

// only checks that f is the only fault, or that there is none if f is nil.
func only(t *testing.T, c *Cluster, f *fault.Fault) {
	t.Helper()
	if all := c.Faults(); f == nil && len(all) > 0 || f != nil && (len(all) != 1 || !all[0].Equal(*f)) {
		t.Errorf("the faults are %v, want %v", all, f)
	}
}

// A paused leader is replaced and does not answer its clients. It follows the new leader after it resumes.
func TestPausedLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		put(t, cl, "k", "old")
		waitAgree(t, c)
		leader := waitLeader(t, c, "")
		old := c.Node(leader)
		pause := fault.Fault{Kind: fault.Pause, Node: leader}
		must(t, c.Break(pause))
		if s := info(c, leader).State; s != Paused {
			t.Errorf("%s is %s", leader, s)
		}
		only(t, c, &pause)
		ctx, cancel := context.WithTimeout(testContext(t), 200*time.Millisecond)
		defer cancel()
		alone := dial(t, c, leader)
		if _, err := alone.Get(ctx, "k", client.At(kvAddress(c, leader)), client.Stale()); err == nil {
			t.Error("a paused node answers")
		}
		waitLeader(t, c, leader)
		put(t, dial(t, c, others(c, leader)...), "k", "new")
		_, applied := old.Hash()
		if _, now := old.Hash(); now != applied {
			t.Error("a paused node applies entries")
		}
		must(t, c.Resume(testContext(t), leader))
		waitAgree(t, c)
		get(t, alone, "k", "new")
		only(t, c, nil)
	})
}

// A paused node can only be killed, which ends the pause.
func TestKillPausedNode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		put(t, dial(t, c), "k", "v")
		ctx := testContext(t)
		must(t, c.Break(fault.Fault{Kind: fault.Pause, Node: "n2"}))
		for _, err := range []error{c.Stop(ctx, "n2"), c.Start(ctx, "n2"), c.Wipe(testContext(t), "n2"), c.Break(fault.Fault{Kind: fault.Pause, Node: "n2"})} {
			if wrongState(err) != Paused {
				t.Errorf("%v, want that n2 is paused", err)
			}
		}
		must(t, c.Kill(ctx, "n2"))
		if s := info(c, "n2").State; s != Killed {
			t.Errorf("n2 is %s", s)
		}
		only(t, c, nil)
		must(t, c.Start(ctx, "n2"))
		waitAgree(t, c)
	})
}

// A leader stops when its disk fails, and cannot start until the disk is healed.
func TestFailingDisk(t *testing.T) {
	t.Parallel()
	for name, full := range map[string]bool{"fail-disk ": false, "fail-disk full": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c := newCluster(t, 3, nil)
				cl := dial(t, c)
				put(t, cl, "before", "x")
				ctx := testContext(t)
				leader := waitLeader(t, c, "")
				n := c.Node(leader)
				broken := fault.Fault{Kind: fault.FailDisk, Node: leader, Full: full}
				must(t, c.Break(broken))
				putMany(t, cl, "k", 5)
				select {
				case <-n.Done():
				case <-ctx.Done():
					t.Fatal("the leader is still running with a broken disk")
				}
				want := syscall.EIO
				if full {
					want = syscall.ENOSPC
				}
				if i := info(c, leader); i.State != Failed || !errors.Is(i.Err, want) {
					t.Errorf("%s is %s: %v", leader, i.State, i.Err)
				}
				if err := c.Start(ctx, leader); !errors.Is(err, want) {
					t.Errorf("start on a broken disk: %v", err)
				}
				only(t, c, &broken)
				heal(t, c, leader)
				must(t, c.Start(ctx, leader))
				waitAgree(t, c)
				get(t, dial(t, c, leader), "k0004", "value of k", client.At(leader))
			})
		})
	}
}

// A candidate that cannot store its term stops, but not the whole process.
func TestElectionsWithFailingDisks(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		put(t, cl, "k", "v")
		leader := waitLeader(t, c, "")
		for _, name := range others(c, leader) {
			must(t, c.Break(fault.Fault{Kind: fault.FailDisk, Node: name}))
		}
		must(t, c.Kill(testContext(t), leader))
		waitFor(t, c, "a candidate to stop", func() bool {
			return slices.ContainsFunc(c.Names(), func(name string) bool { return info(c, name).State == Failed })
		})
		heal(t, c)
		for _, name := range c.Names() {
			if info(c, name).State != Running {
				must(t, c.Start(testContext(t), name))
			}
		}
		waitLeader(t, c, "")
		get(t, cl, "k", "v")
		waitAgree(t, c)
	})
}

// A leader whose disk is too slow steps down. A restart does not end the fault.
func TestSlowDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *node.Config) { cfg.StallTimeout = 1500 * time.Millisecond })
		cl := dial(t, c)
		put(t, cl, "k", "v")
		leader := waitLeader(t, c, "")
		slow := fault.Fault{Kind: fault.SlowDisk, Node: leader, Delay: 4 * time.Second} // long enough to step down, too short to stop
		must(t, c.Break(slow))
		waitFor(t, c, "another leader", func() bool {
			put(t, cl, "k", "v")
			now := c.Leader()
			return now != leader && now != ""
		})
		must(t, c.Kill(testContext(t), leader))
		only(t, c, &slow) // a power cut does not end the fault
		if !c.End(slow) || c.End(slow) {
			t.Error("End is wrong about whether the fault existed")
		}
		must(t, c.Start(testContext(t), leader))
		waitAgree(t, c)
	})
}

// A wiped node can join under its old name once the old member is removed.
func TestAddWipedNode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		put(t, cl, "k", "v")
		ctx := testContext(t)
		victim := others(c, c.Leader())[0]
		if err := c.Wipe(testContext(t), victim); err == nil {
			t.Error("a running node was wiped")
		}
		must(t, c.Kill(ctx, victim))
		must(t, c.Wipe(testContext(t), victim))
		left, err := os.ReadDir(c.dir + "/" + victim)
		if err != nil || len(left) > 0 || info(c, victim).State != Wiped {
			t.Errorf("the directory has %v: %v", left, err)
		}
		if err := c.Start(ctx, victim); wrongState(err) != Wiped {
			t.Errorf("start: %v", err)
		}
		if _, _, err := c.Add(ctx, victim); !errors.Is(err, kverr.ErrNameTaken) {
			t.Errorf("add while the old one is a member: %v", err)
		}
		if info(c, victim).State != Wiped {
			t.Errorf("state %s", info(c, victim).State)
		}
		remove(t, cl, victim)
		before := kvAddress(c, victim)
		name, votes, err := c.Add(ctx, victim)
		if err != nil || name != victim || !votes {
			t.Fatalf("add: %s, %t, %v", name, votes, err)
		}
		if now := kvAddress(c, victim); now != before {
			t.Errorf("its address has changed from %s to %s", before, now)
		}
		waitAgree(t, c)
		get(t, cl, "k", "v", client.At(kvAddress(c, victim)))
	})
}

// A removed node stops, and can be wiped and added again. New nodes get the first free name.
func TestAddAndRemove(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		cl := dial(t, c)
		put(t, cl, "k", "v")
		ctx := testContext(t)
		for _, want := range []string{"n2", "n3"} {
			name, votes, err := c.Add(ctx, "")
			if err != nil || name != want || !votes {
				t.Fatalf("add: %s, %t, %v", name, votes, err)
			}
		}
		for _, name := range []string{"n1", "n10", "x"} {
			if _, _, err := c.Add(ctx, name); err == nil {
				t.Errorf("%s was added", name)
			}
		}
		remove(t, cl, "n3")
		waitFor(t, c, "n3 to learn that it was removed", func() bool { return info(c, "n3").State == Removed })
		<-c.Node("n3").Done()
		for _, err := range []error{c.Start(ctx, "n3"), c.Stop(ctx, "n3"), c.Kill(ctx, "n3"), c.Break(fault.Fault{Kind: fault.Pause, Node: "n3"}), second(c.Add(ctx, "n3"))} {
			if wrongState(err) != Removed {
				t.Errorf("%v, want that n3 was removed", err)
			}
		}
		must(t, c.Wipe(testContext(t), "n3"))
		if _, votes, err := c.Add(ctx, "n3"); err != nil || !votes {
			t.Fatalf("add again: %v", err)
		}
		waitAgree(t, c)
		get(t, cl, "k", "v", client.At(kvAddress(c, "n3")))
	})
}

// remove removes a member. It tries again if the member that it has asked stops.
func remove(t *testing.T, cl *client.Client, name string) {
	t.Helper()
	ctx := testContext(t)
	_, err := cl.RemoveMember(ctx, name)
	for err != nil && !errors.Is(err, kverr.ErrMemberNotFound) {
		if client.OutcomeOf(err) == client.NotDone {
			t.Fatalf("remove %s: %v", name, err)
		}
		_, err = cl.RemoveMember(ctx, name)
	}
}

func second(_ string, _ bool, err error) error { return err }

// A playground that is opened again has its old nodes.
func TestReopenPlayground(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		dir := t.TempDir()
		open := func() *Cluster {
			c, err := Open(testContext(t), Config{Dir: dir, FreePorts: true, Tune: forTest(t, nil)})
			must(t, err)
			t.Cleanup(func() { c.Close() })
			return c
		}
		c := open()
		cl := dial(t, c)
		put(t, cl, "k", "v")
		ctx := testContext(t)
		must(t, second(c.Add(ctx, "")))
		remove(t, cl, "n1")
		waitFor(t, c, "n1 to learn that it was removed", func() bool { return info(c, "n1").State == Removed })
		remove(t, cl, "n3")
		waitFor(t, c, "n3 to learn that it was removed", func() bool { return info(c, "n3").State == Removed })
		must(t, c.Wipe(testContext(t), "n3"))
		must(t, c.Close())
		if left, err := os.ReadDir(dir); err != nil || len(left) != 4 {
			t.Errorf("%d directories left, %v, want 4", len(left), err)
		}
		c = open()
		if len(c.Names()) != 4 || info(c, "n1").State != Removed || info(c, "n3").State != Wiped {
			t.Errorf("the nodes are %+v", c.Nodes())
		}
		get(t, dial(t, c), "k", "v")
		must(t, c.Wipe(testContext(t), "n1"))
		must(t, second(c.Add(ctx, "n1")))
		waitAgree(t, c)
	})
}

// wrongState returns the state in a StateError, "" for other errors.
func wrongState(err error) State {
	var wrong *StateError
	errors.As(err, &wrong)
	if wrong == nil {
		return ""
	}
	return wrong.State
}

// Actions that do not fit the state of a node fail.
func TestWrongStates(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		ctx := testContext(t)
		pause := fault.Fault{Kind: fault.Pause, Node: "n1"}
		must(t, c.Stop(ctx, "n1"))
		must(t, c.Start(ctx, "n1"))
		refused := func(want State, errs ...error) {
			t.Helper()
			for i, err := range errs {
				if wrongState(err) != want {
					t.Errorf("%d: %v, want that n1 is %s", i, err, want)
				}
			}
		}
		refused(Running, c.Start(ctx, "n1"), c.Resume(ctx, "n1"), c.Wipe(ctx, "n1"), second(c.Add(ctx, "n1")))
		must(t, c.Kill(ctx, "n1"))
		refused(Killed, c.Kill(ctx, "n1"), c.Stop(ctx, "n1"), c.Break(pause), c.Resume(ctx, "n1"), c.ExpireElectionTimer(ctx, "n1"))
		if err := second(c.Add(ctx, "")); err == nil {
			t.Error("a node was added to a cluster that does not run")
		}
		if err := c.Kill(ctx, "n9"); !errors.Is(err, kverr.ErrMemberNotFound) {
			t.Errorf("kill n9: %v", err)
		}
	})
}

// openFiles returns the number of open files in a directory.
func openFiles(t *testing.T, dir string) (n int) {
	t.Helper()
	dir, err := filepath.EvalSymlinks(dir)
	must(t, err)
	all, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	for _, f := range all {
		if to, err := os.Readlink("/proc/self/fd/" + f.Name()); err == nil && strings.HasPrefix(to, dir) {
			n++
		}
	}
	return n
}

// Close leaves no files open, even if nodes have faults.
func TestCloseLeavesNothingOpen(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		if runtime.GOOS != "linux" {
			t.Skip("needs /proc")
		}
		c := newCluster(t, 5, nil)
		ctx := testContext(t)
		put(t, dial(t, c), "k", "v")
		must(t, c.Break(fault.Fault{Kind: fault.Pause, Node: "n1"}))
		must(t, c.Resume(testContext(t), "n1"))
		must(t, c.Kill(ctx, "n2"))
		must(t, c.Start(ctx, "n2"))
		must(t, c.Break(fault.Fault{Kind: fault.SlowDisk, Node: "n3", Delay: time.Minute}))
		must(t, c.Break(fault.Fault{Kind: fault.FailDisk, Node: "n4", Full: true}))
		must(t, c.Break(fault.Fault{Kind: fault.Pause, Node: "n5"}))
		if openFiles(t, c.dir) == 0 {
			t.Fatal("the test cannot see open files")
		}
		must(t, c.Close())
		waitFor(t, c, "all files to be closed", func() bool { return openFiles(t, c.dir) == 0 })
		if _, err := os.Stat(c.trash()); err == nil {
			t.Error("the trash is still there")
		}
	})
}
