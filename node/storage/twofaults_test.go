package storage_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	"kv/node/playground/faultdisk"
	"kv/node/storage"
)

var (
	smallSegments = storage.Options{SegmentBytes: 4096}
	errEnded      = errors.New("the process has ended")
)

// promises are what a follower may have told other members. None of them may ever fall.
type promises struct {
	term, voteTerm      uint64
	lastTerm, lastIndex uint64 // of its last entry
}

func (p promises) keeps(old promises) bool {
	lastEntry := cmp.Or(cmp.Compare(p.lastTerm, old.lastTerm), cmp.Compare(p.lastIndex, old.lastIndex))
	return p.term >= old.term && p.voteTerm >= old.voteTerm && lastEntry >= 0
}

// follower uses its stores as Raft does, in one process after the other.
type follower struct {
	dir      string
	disk     *faultdisk.Disk
	stores   *storage.Stores // of the present process
	promised promises
}

type action func(*follower) error

// limit says when a process ends: after so many changes to its disk, or of those only the syncs.
type limit struct {
	count     int32
	onlySyncs bool
}

// run starts a process, and reports whether it has reached its limit before the end of the actions. An error means
// that the process could not work, or has found a promise broken.
func (f *follower) run(end limit, actions ...action) (isInterrupted bool, _ error) {
	var counted atomic.Int32
	power := f.disk.On(nil)
	defer power.Cut()
	err := f.act(actions, storage.DiskHook(power.Hook).Before(func(op storage.DiskOp) error {
		if op.Kind == storage.Sync || !end.onlySyncs {
			counted.Add(1)
		}
		if counted.Load() > end.count {
			return errEnded
		}
		return nil
	}))
	if errors.Is(err, errEnded) {
		err = nil
	}
	return counted.Load() > end.count, err
}

func (f *follower) act(actions []action, hook storage.DiskHook) error {
	dir, err := storage.OpenDir(f.dir, hook)
	if err != nil {
		return err
	}
	defer dir.Close()
	f.stores, err = dir.OpenStores(smallSegments)
	if err != nil {
		return err
	}
	defer f.stores.Close()
	for _, do := range append([]action{readSnapshot}, actions...) {
		if err := do(f); err != nil {
			return err
		}
		if err := f.promise(); err != nil {
			return err
		}
	}
	return nil
}

// promise checks the stores against the earlier promises, and makes what they have now a promise.
func (f *follower) promise() error {
	snapshot, _ := f.stores.Snapshots.Newest()
	last := raft.Log{Index: snapshot.Index, Term: snapshot.Term}
	index, err := f.stores.Log.LastIndex()
	if index > 0 {
		err = f.stores.Log.GetLog(index, &last)
	}
	if err != nil {
		return err
	}
	now := promises{lastTerm: last.Term, lastIndex: last.Index}
	now.term, _ = f.stores.Vote.GetUint64([]byte("CurrentTerm")) // 0 before the first
	now.voteTerm, _ = f.stores.Vote.GetUint64([]byte("LastVoteTerm"))
	if !now.keeps(f.promised) {
		return fmt.Errorf("the follower has promised %+v, but has %+v", f.promised, now)
	}
	f.promised = now
	return nil
}

func readSnapshot(f *follower) error {
	return f.stores.Snapshots.Restore(func(r io.ReadCloser) error {
		_, err := io.ReadAll(r)
		return err
	})
}

// voteInNextTerm makes the three calls of the library.
func voteInNextTerm(f *follower) error {
	store, term := f.stores.Vote, f.promised.term+1
	return errors.Join(store.SetUint64([]byte("CurrentTerm"), term), store.SetUint64([]byte("LastVoteTerm"), term),
		store.Set([]byte("LastVoteCand"), []byte("n1")))
}

func appendEntry(f *follower) error {
	data := bytes.Repeat([]byte{7}, 1200)
	return f.stores.Log.StoreLog(&raft.Log{Index: f.promised.lastIndex + 1, Term: max(f.promised.term, 1), Data: data})
}

// dropLastEntry makes room for another leader's entry. The entry before it has the same term.
func dropLastEntry(f *follower) error {
	last := f.promised.lastIndex
	f.promised.lastIndex--
	return f.stores.Log.DeleteRange(last, last)
}

func trimUpTo(index uint64) action {
	return func(f *follower) error { return f.stores.Log.DeleteRange(1, index) }
}

func snapshotAt(index uint64) action {
	return func(f *follower) error {
		sink, err := f.stores.Snapshots.Create(1, index, f.promised.term, raft.Configuration{}, 1, nil)
		if err != nil {
			return err
		}
		_, err = sink.Write(bytes.Repeat([]byte{9}, 1200))
		return errors.Join(err, sink.Close(), f.stores.Reconcile())
	}
}

// A follower is killed after each change to its disk, and starts again on the page cache. Then the power is cut before
// each sync of that second process. Other moments would leave the same disk, because a cut keeps only what was synced.
func TestKillAndThenPowerCutAnywhere(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	life := []action{
		voteInNextTerm, appendEntry, appendEntry, appendEntry, appendEntry, appendEntry, snapshotAt(3), trimUpTo(3),
		voteInNextTerm, dropLastEntry, appendEntry, appendEntry, snapshotAt(20), // beyond the log
		voteInNextTerm, appendEntry, appendEntry, appendEntry,
		voteInNextTerm, snapshotAt(22), appendEntry, // within the log, but of another term
	}
	root, pairs := filepath.Join(t.TempDir(), "machine"), 0
	for kill, wasKilled := int32(0), true; wasKilled; kill++ {
		for cut, wasCut := int32(0), true; wasCut; cut++ {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatalf("a kill after %d changes, and a power cut after %d syncs: %v", kill, cut, err)
				}
			}
			check(os.RemoveAll(root))
			f := &follower{dir: filepath.Join(root, "data"), disk: faultdisk.New(filepath.Join(root, "trash"))}
			dir, err := storage.OpenDir(f.dir, nil)
			check(err)
			check(errors.Join(dir.CreateStores(smallSegments), dir.Close()))

			wasKilled, err = f.run(limit{count: kill}, life...)
			check(err)
			wasCut, err = f.run(limit{count: cut, onlySyncs: true}, appendEntry)
			check(err)
			check(f.disk.Lose())
			_, err = f.run(limit{count: math.MaxInt32}, appendEntry)
			check(errors.Join(err, f.disk.Forget()))
			pairs++
		}
	}
	t.Logf("%d pairs of a kill and a power cut", pairs)
}
