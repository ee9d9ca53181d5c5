package storage

import (
	"errors"
	"math"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
)

// hanging is a disk whose next sync, once armed, waits for what comes from answer.
type hanging struct {
	armed   atomic.Bool
	entered chan struct{}
	answer  chan error
}

func newHanging() *hanging { return &hanging{entered: make(chan struct{}), answer: make(chan error)} }

func (h *hanging) hook(op DiskOp) error {
	if op.Kind != Sync || filepath.Ext(op.Path) != ".seg" || !h.armed.CompareAndSwap(true, false) {
		return nil
	}
	close(h.entered)
	return <-h.answer
}

func TestStoreLogsAsync(t *testing.T) {
	t.Parallel()
	h := newHanging()
	l := mustOpen(t, t.TempDir(), Options{}, check(h.hook))
	store(t, l, entry(1, 1, 10))
	h.armed.Store(true)
	if err := l.StoreLogsAsync(batch(2, 1, 3, 10)); err != nil {
		t.Fatal(err)
	}
	<-h.entered
	if got := contents(t, l); !equal(got, append([]*raft.Log{entry(1, 1, 10)}, batch(2, 1, 3, 10)...)) {
		t.Errorf("readers see %s", span(got))
	}
	for upTo, want := range map[uint64]uint64{1: 1, 2: 1, 4: 1, math.MaxUint64: 1, 0: 0} {
		if got := l.DurableIndex(upTo); got != want {
			t.Errorf("durable up to %d: %d, want %d", upTo, got, want)
		}
	}
	quit := make(chan struct{})
	close(quit)
	if !l.WaitDurable(1, nil) || l.WaitDurable(2, quit) {
		t.Error("entry 1 is durable, entry 2 is not")
	}
	for deadline := time.Now().Add(10 * time.Second); l.Stalled() < 2*time.Millisecond; {
		if time.Now().After(deadline) {
			t.Fatal("a hanging sync is not noticed")
		}
	}
	changed := make(chan error, 4)
	go func() { changed <- l.StoreLogsAsync(batch(5, 1, 1, 10)) }()
	go func() { changed <- l.DeleteRange(1, 1) }()
	go func() { changed <- l.Sync() }()
	select {
	case <-changed:
		t.Error("a change did not wait for the sync")
	case <-time.After(20 * time.Millisecond):
	}
	h.answer <- nil
	for range 3 {
		if err := <-changed; err != nil {
			t.Error(err)
		}
	}
	if !l.WaitDurable(5, nil) || l.DurableIndex(5) != 5 || l.Stalled() != 0 {
		t.Errorf("durable up to %d, stalled %s", l.DurableIndex(5), l.Stalled())
	}
}

func TestFailedAsyncSyncIsFatal(t *testing.T) {
	t.Parallel()
	h := newHanging()
	reported := make(chan error, 2)
	var l *Log
	dir := t.TempDir()
	l = mustOpen(t, dir, Options{OnFatal: func(err error) {
		l.Close() // allowed
		reported <- err
	}}, check(h.hook))
	store(t, l, entry(1, 1, 10))
	h.armed.Store(true)
	if err := l.StoreLogsAsync(batch(2, 1, 1, 10)); err != nil {
		t.Fatal(err)
	}
	awaited := make(chan bool)
	go func() { awaited <- l.WaitDurable(2, nil) }()
	h.answer <- syscall.EIO
	if <-awaited {
		t.Error("an entry whose sync has failed is called durable")
	}
	if err := <-reported; !errors.Is(err, syscall.EIO) {
		t.Errorf("reported %v", err)
	}
	if l.DurableIndex(2) != 1 || l.WaitDurable(2, nil) || !errors.Is(l.Sync(), syscall.EIO) || l.StoreLog(entry(3, 1, 10)) == nil {
		t.Errorf("after a failed sync: durable up to %d, sync %v", l.DurableIndex(2), l.Sync())
	}
	if len(reported) > 0 {
		t.Error("OnFatal called twice")
	}
}

// Raft reads recent entries from the cache, and older ones from the disk.
func TestWithdrawnEntriesAreNeverRead(t *testing.T) {
	t.Parallel()
	for _, cacheBytes := range []int64{-1, 3 * entryOverhead, 1 << 20} {
		l := mustOpen(t, t.TempDir(), Options{SegmentBytes: 4096, CacheBytes: cacheBytes})
		must.NoError(t, l.StoreLogsAsync(batch(1, 1, 5, 0)))
		must.NoError(t, l.DeleteRange(4, 5))
		store(t, l, entry(4, 2, 0))
		if !equal(contents(t, l), append(batch(1, 1, 3, 0), entry(4, 2, 0))) {
			t.Errorf("with a cache of %d bytes, the log returns other entries than those that are left", cacheBytes)
		}
	}
}
