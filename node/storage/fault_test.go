package storage

import (
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
)

// TestFirstFailureIsFatal lets the n-th operation on the disk fail, for each n.
func TestFirstFailureIsFatal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, op := range []OpKind{Write, Sync, Create, Rename, Remove} {
		for n := int32(1); n < 40; n++ {
			failAt(t, op, n)
		}
	}
}

func failAt(t *testing.T, kind OpKind, n int32) {
	t.Helper()
	var fuse, reported atomic.Int32
	var l *Log
	o := small
	fail := check(func(op DiskOp) error {
		if op.Kind == kind && fuse.Load() > 0 && fuse.Add(-1) == 0 {
			return syscall.ENOSPC
		}
		return nil
	})
	fatal := make(chan error, 1)
	o.OnFatal = func(err error) {
		reported.Add(1)
		l.Close() // allowed
		fatal <- err
	}
	dir := t.TempDir()
	l = mustOpen(t, dir, o, fail)
	fuse.Store(n)
	var kept uint64
	var err error
	for i := uint64(1); i < 30 && err == nil; i++ {
		if i%2 == 0 {
			err = l.StoreLog(entry(i, 1, 600))
		} else {
			err = l.StoreLogsAsync(batch(i, 1, 1, 600))
		}
		if err == nil {
			kept = l.DurableIndex(i)
		}
		if i%10 == 0 && err == nil {
			err = l.DeleteRange(1, i-2)
		}
	}
	if err == nil {
		err = l.Sync()
	}
	l.Close()
	if err != nil {
		err = <-fatal // the one that met it may be the log itself
	}
	if err != nil && (!errors.Is(err, syscall.ENOSPC) || reported.Load() != 1) {
		t.Fatalf("%s %d: %v, OnFatal called %d times", kind, n, err, reported.Load())
	}
	again := mustOpen(t, dir, small)
	defer again.Close()
	if last, err := again.LastIndex(); last < kept || err != nil {
		t.Fatalf("%s %d: entry %d was acknowledged, the log ends at %d, %v", kind, n, kept, last, err)
	}
}

func TestFatalErrorIsKept(t *testing.T) {
	t.Parallel()
	var broken atomic.Bool
	reported := 0
	l := mustOpen(t, t.TempDir(), Options{OnFatal: func(error) { reported++ }}, check(func(op DiskOp) error {
		if broken.Load() && op.Kind == Sync && strings.HasSuffix(op.Path, ".seg") {
			return syscall.EIO
		}
		return nil
	}))
	store(t, l, entry(1, 1, 10))
	broken.Store(true)
	first := l.StoreLog(entry(2, 1, 10))
	broken.Store(false) // the disk seems well again: too late
	for name, err := range map[string]error{
		"store": l.StoreLog(entry(2, 1, 10)), "get": l.GetLog(1, new(raft.Log)), "delete": l.DeleteRange(1, 1),
		"first": second(l.FirstIndex()), "last": second(l.LastIndex()),
	} {
		if !errors.Is(first, syscall.EIO) || err == nil || err.Error() != first.Error() {
			t.Errorf("%s after a failed sync: %v, expected %v", name, err, first)
		}
	}
	if reported != 1 {
		t.Errorf("OnFatal called %d times", reported)
	}
}

func second(_ uint64, err error) error { return err }

func TestClosedLog(t *testing.T) {
	t.Parallel()
	l := mustOpen(t, t.TempDir(), small)
	if err := errors.Join(l.Close(), l.Close()); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{l.StoreLog(entry(1, 1, 1)), l.GetLog(1, new(raft.Log)), l.DeleteRange(1, 1)} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	}
}

func TestStalledSync(t *testing.T) {
	t.Parallel()
	var hang atomic.Bool
	entered, release := make(chan struct{}), make(chan struct{})
	l := mustOpen(t, t.TempDir(), Options{}, check(func(op DiskOp) error {
		if op.Kind == Sync && hang.CompareAndSwap(true, false) {
			close(entered)
			<-release
		}
		return nil
	}))
	store(t, l, entry(1, 1, 10))
	if l.Stalled() != 0 {
		t.Fatal("an idle log is stalled")
	}
	hang.Store(true)
	done := make(chan error)
	go func() { done <- l.StoreLog(entry(2, 1, 10)) }()
	<-entered
	if err := l.GetLog(1, new(raft.Log)); err != nil {
		t.Errorf("read during a hanging sync: %v", err)
	}
	for deadline := time.Now().Add(10 * time.Second); l.Stalled() < 2*time.Millisecond; {
		if time.Now().After(deadline) {
			t.Fatal("a hanging sync is not noticed")
		}
	}
	close(release)
	if err := <-done; err != nil || l.Stalled() != 0 {
		t.Fatalf("after it: %v, stalled %s", err, l.Stalled())
	}
}

// TestReadDuringWrites reads everything while entries come, are withdrawn, and go.
func TestReadDuringWrites(t *testing.T) {
	t.Parallel()
	o := small
	o.SegmentBytes = 16 << 10
	l := mustOpen(t, filepath.Join(t.TempDir(), "log"), o)
	stop := make(chan struct{})
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() { readAll(t, l, stop) })
	}
	next := uint64(1)
	for round := range uint64(60) {
		store(t, l, batch(next, round, 6, 500)...)
		next += 6
		if round%3 == 1 {
			next -= 2
			if err := l.DeleteRange(next, next+1); err != nil {
				t.Error(err)
			}
		}
		if first, _ := l.FirstIndex(); round%5 == 4 {
			if err := l.DeleteRange(first, next-8); err != nil {
				t.Error(err)
			}
		}
		if round == 40 {
			first, _ := l.FirstIndex()
			if err := l.DeleteRange(first, next-1); err != nil {
				t.Error(err)
			}
		}
	}
	close(stop)
	wg.Wait()
}

func readAll(t *testing.T, l *Log, stop chan struct{}) {
	var e raft.Log
	for {
		select {
		case <-stop:
			return
		default:
		}
		first, _ := l.FirstIndex()
		last, _ := l.LastIndex()
		for i := first; i <= last && i > 0; i++ {
			err := l.GetLog(i, &e)
			if errors.Is(err, raft.ErrLogNotFound) {
				continue // removed meanwhile
			}
			if err != nil || !same(&e, entry(i, e.Term, 500)) {
				t.Errorf("entry %d: %v", i, err)
				return
			}
		}
	}
}
