package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/faultdisk"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// leaked is in each value that the tests erase. A value has it twice, since a sector of the log may split it once.
const leaked = "LEAKED"

// leak gives the key "pw" two secrets and then its present value. The members take a snapshot after each secret.
func (s *site) leak(through string, members ...string) {
	for _, value := range []string{"first", "second"} {
		put(s.ctx, s.T, s.nodes[through], "pw", strings.Repeat(leaked+value, 2))
		time.Sleep(time.Second)
		for _, name := range members {
			_, err := api(s.T, s.nodes[name]).Snapshot(s.ctx, new(kvv1.SnapshotRequest))
			s.must(err)
		}
	}
	put(s.ctx, s.T, s.nodes[through], "pw", "present")
}

func (s *site) erase(ctx context.Context, through string) error {
	_, err := whenLed(ctx, api(s.T, s.nodes[through]).Erase, &kvv1.EraseRequest{Key: []byte("pw")})
	return err
}

// isClean reports whether a member says that it has removed the values of an erasure from its files.
func (s *site) isClean(ctx context.Context, name string) bool {
	status, _ := api(s.T, s.nodes[name]).Status(ctx, new(kvv1.StatusRequest))
	return status.GetErasedIndex() != 0 && status.GetCleanedIndex() == status.GetErasedIndex()
}

// leakingFiles returns the files of a member that have a secret.
func (s *site) leakingFiles(name string) (files []string) {
	s.must(filepath.WalkDir(s.dir(name), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			var data []byte
			if data, err = os.ReadFile(path); bytes.Contains(data, []byte(leaked)) {
				files = append(files, path)
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // the member runs
			return nil
		}
		return err
	}))
	return files
}

// expectClean waits until members say that their files are clean, and then searches those files.
func (s *site) expectClean(names ...string) {
	s.Helper()
	for _, name := range names {
		for began := time.Now(); !s.isClean(s.ctx, name); time.Sleep(100 * time.Millisecond) {
			if time.Since(began) > time.Minute {
				s.Fatalf("%s has not cleaned its files: %q", name, s.leakingFiles(name))
			}
		}
		if files := s.leakingFiles(name); files != nil {
			s.Errorf("%s says that its files are clean, but a secret is in %q", name, files)
		}
	}
}

// The cluster is idle, so each member must ask for the entries that it needs.
func TestErasedValuesLeaveTheFiles(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, returnsAfter := range map[string]time.Duration{"from the log": 0, "from a snapshot": time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atSite(t, siteKind{}, func(s *site) {
				s.join("n1", "n2", "n3")
				s.leak("n1", "n1", "n2", "n3")
				s.kill("n3")
				s.must(s.erase(s.ctx, "n2"))
				if len(s.leakingFiles("n3")) < 3 {
					s.Fatalf("only %q have a secret", s.leakingFiles("n3"))
				}
				time.Sleep(returnsAfter)
				s.start("n3")
				s.join("n1", "n4")
				s.expectClean("n1", "n2", "n3", "n4")

				status := func() uint64 {
					return must(api(s.T, s.nodes["n1"]).Status(s.ctx, new(kvv1.StatusRequest))).GetLastLogIndex()
				}
				last := status()
				s.kill("n4")
				s.start("n4")
				s.expectClean("n4")
				time.Sleep(time.Minute)
				if got := status(); got != last {
					s.Errorf("the log of a clean cluster has grown from %d to %d", last, got)
				}
			})
		})
	}
}

func TestSeriesOfErasuresDoesNotDelayCleaning(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.leak("n1", "n1")
		for range 30 {
			s.must(s.erase(s.ctx, "n1"))
			time.Sleep(time.Second)
		}
		if files := s.leakingFiles("n1"); files != nil {
			s.Errorf("a secret is in %q", files)
		}
	})
}

// The power of a member fails at each change to its disk, from the erasure until its files are clean. One variant has a
// kill and a start on the page cache before that. The sample takes every 9th change.
func TestPowerCutAtEachStepOfCleaning(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	stride := testsched.Size[int64](t, 9, 1)
	for _, cut := range []powerCut{
		{"only voter", "n1", false, false}, {"only voter with a writer", "n1", true, false},
		{"only voter with a writer and a kill", "n1", true, true}, {"follower with a writer", "n2", true, false},
	} {
		t.Run(cut.name, func(t *testing.T) {
			t.Parallel()
			changes := stride / 2
			for isInterrupted := true; isInterrupted && !t.Failed(); changes += stride {
				atSite(t, siteKind{}, func(s *site) { isInterrupted = cut.run(s, changes) })
			}
			t.Logf("the cleaning ends within %d changes", changes-stride)
		})
	}
}

// powerCut is a variant of TestPowerCutAtEachStepOfCleaning.
type powerCut struct {
	name, member      string
	hasWriter, isKill bool
}

// run cuts the power after some changes to the disk. It reports whether the cleaning has needed more changes than that.
func (c powerCut) run(s *site, changes int64) bool {
	if c.member != "n1" {
		s.join("n1", c.member)
	}
	s.leak("n1", c.member)
	s.kill(c.member)
	ctx, end := context.WithCancel(s.ctx)
	defer end()
	var isCounting atomic.Bool
	var made atomic.Int64
	disk := faultdisk.New(s.dir("trash"))
	cfg, power := s.config(c.member), disk.On(nil)
	cfg.DiskHook = storage.DiskHook(power.Hook).Before(func(storage.DiskOp) error {
		if isCounting.Load() && made.Add(1) > changes {
			power.Cut()
			end()
		}
		return nil
	})
	awaitReady(s.ctx, s.T, s.open(cfg))
	s.put("n1", "before")

	isCounting.Store(true)
	confirmed := []string{"before"}
	isErased := s.erase(ctx, "n1") == nil
	for i := 0; ctx.Err() == nil && !s.isClean(ctx, c.member); i++ {
		if key := fmt.Sprint("k", i); c.hasWriter {
			if _, err := api(s.T, s.nodes["n1"]).Put(ctx, &kvv1.PutRequest{Key: []byte(key)}); err == nil {
				confirmed = append(confirmed, key)
			}
		}
		time.Sleep(700 * time.Millisecond)
	}
	wasClean := ctx.Err() == nil
	power.Cut()
	s.kill(c.member)
	if c.isKill && !wasClean {
		again := disk.On(nil)
		cfg.DiskHook = again.Hook
		s.open(cfg)
		time.Sleep(3 * time.Second) // it goes on cleaning
		again.Cut()
		s.kill(c.member)
	}
	s.must(disk.Lose())
	if files := s.leakingFiles(c.member); wasClean && files != nil {
		s.Errorf("the member was clean, but the power cut has brought back %q", files)
	}

	s.start(c.member)
	for _, key := range confirmed {
		s.expectKey(c.member, key)
	}
	if value, _ := get(s.ctx, s.T, s.nodes[c.member], "pw"); value != "present" {
		s.Errorf("after %d changes, the key is %q", changes, value)
	}
	if !isErased {
		s.must(s.erase(s.ctx, "n1"))
	}
	s.expectClean(c.member)
	return made.Load() > changes
}
