package storage

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kv/internal/test/must"
)

// roomy makes segments in which a few entries leave the preallocator idle, so that only the test uses the disk.
var roomy = Options{SegmentBytes: growBytes/2 + 16*sector}

// pageCache records the changes to a data directory that no sync has covered yet.
type pageCache struct {
	t       *testing.T
	mu      sync.Mutex
	changes map[string]string // from the description of a change to the path whose sync covers it
}

func newPageCache(t *testing.T) *pageCache { return &pageCache{t: t, changes: map[string]string{}} }

// hook is a DiskHook for virtual time. A sync takes a moment, so that a caller that does not wait for it is noticed.
func (c *pageCache) hook(op DiskOp) (func(error) error, error) {
	if op.Kind == Sync {
		time.Sleep(time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	path := filepath.Clean(op.Path)
	switch op.Kind {
	case Write:
		c.changes["the content of "+path] = path
	case Create, Mkdir:
		c.changes["the name "+path] = filepath.Dir(path)
	case Remove:
		if filepath.Ext(path) != ".seg" { // the next start removes an old segment again
			c.changes["the removal of "+path] = filepath.Dir(path)
		}
	case Rename:
		delete(c.changes, "the name "+path)
		for change := range c.changes {
			if filepath.Ext(filepath.Dir(path)) != tmpSuffix { // nothing takes effect in an unfinished snapshot
				c.t.Errorf("%s takes effect before %s is durable", op.To, change)
			}
		}
		c.changes["the name "+op.To] = filepath.Dir(op.To)
	case Sync:
		maps.DeleteFunc(c.changes, func(_, needed string) bool { return needed == path })
	}
	return nil, nil
}

// expectDurable checks the result of a call, and that a power cut would lose nothing now.
func (c *pageCache) expectDurable(call string, err error) {
	c.t.Helper()
	must.NoError(c.t, err)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.changes) > 0 {
		c.t.Fatalf("%s has returned, but a power cut would lose %q", call, slices.Sorted(maps.Keys(c.changes)))
	}
}

func TestEveryChangeIsDurableWhenItsCallReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newPageCache(t)
		d, err := OpenDir(t.TempDir(), c.hook)
		c.expectDurable("OpenDir", err)
		defer d.Close()
		c.expectDurable("CreateStores", d.CreateStores(roomy))
		c.expectDurable("SaveIdentity", d.SaveIdentity(someone))
		c.expectDurable("WriteFile", d.WriteFile("mark", []byte("text")))
		c.expectDurable("RemoveFile", d.RemoveFile("mark"))
		s, err := d.OpenStores(roomy)
		must.NoError(t, err)
		defer s.Close()
		c.expectDurable("OpenStores", nil)

		c.expectDurable("storing a term", s.Vote.SetUint64([]byte(keyCurrentTerm), 1))
		c.expectDurable("storing a vote", ballot{2, 2, "n1"}.store(s.Vote))
		c.expectDurable("SetSummary", s.Lineage.SetSummary([]byte("summary")))
		must.NoError(t, s.Lineage.SetCommitted([]byte("committed")))
		c.expectDurable("SyncCommitted", s.Lineage.SyncCommitted())

		c.expectDurable("StoreLog", s.Log.StoreLog(entry(1, 1, 10)))
		c.expectDurable("StoreLogs", s.Log.StoreLogs(batch(2, 1, 3, 10)))
		must.NoError(t, s.Log.StoreLogsAsync(batch(5, 1, 1, 10)))
		c.expectDurable("Sync", s.Log.Sync())
		c.expectDurable("removing the last entry", s.Log.DeleteRange(5, 5))
		c.expectDurable("closing a snapshot", storeSnapshot(t, s, 9))
		c.expectDurable("removing the first entry", s.Log.DeleteRange(1, 1))
		c.expectDurable("removing all entries", s.Log.DeleteRange(2, 4))
		must.NoError(t, s.Log.StoreLogsAsync(batch(10, 1, 1, 10)))
		c.expectDurable("Close", s.Close())
		c.expectDurable("DiscardStores", d.DiscardStores())
	})
}

// The log keeps track of one unsynced frame. With a second one, the first would count as durable too early.
func TestFrameIsDurableBeforeTheNextOneIsWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, watching := newPageCache(t), false
		l := mustOpen(t, t.TempDir(), roomy, DiskHook(c.hook).Before(func(op DiskOp) error {
			if op.Kind == Write && watching {
				c.expectDurable("the wait for the previous frame", nil)
			}
			return nil
		}))
		watching = true
		must.NoError(t, l.StoreLogsAsync(batch(1, 1, 1, 10)))
		must.NoError(t, l.StoreLogsAsync(batch(2, 1, 1, 10)))
		must.NoError(t, l.DeleteRange(2, 2))
	})
}

// storeSnapshot writes a small snapshot of term 1.
func storeSnapshot(t *testing.T, s *Stores, index uint64) error {
	t.Helper()
	sink := createSnapshot(t, s.Snapshots, index, 1)
	_, err := sink.Write([]byte("state"))
	return errors.Join(err, sink.Close())
}

// failingSync is a disk on which one sync fails. As on Linux, the bytes that were written before can still be read,
// but a later sync does not store them unless they are written again.
type failingSync struct {
	crashDisk
	countdown int // the sync that brings it to 0 fails
}

func (d *failingSync) hook(op DiskOp) (func(error) error, error) {
	if op.Kind != Sync {
		return d.crashDisk.hook(op)
	}
	d.countdown--
	if d.countdown != 0 {
		return d.crashDisk.hook(op)
	}
	d.add(func(m *image) {
		for _, file := range m.names {
			file.pending = nil
		}
	})
	return nil, errKilled
}

// afterPowerCut returns a new directory with only what was synced.
func (d *crashDisk) afterPowerCut(t *testing.T) string {
	t.Helper()
	var last *image
	d.failures(nil, func(m *image) { last = m })
	dir := t.TempDir()
	put(t, dir, last.crash(func() bool { return true }))
	return dir
}

// A member ends between a write and its sync, and starts again. It reads the write from the page cache, and confirms
// it to the leader. Then the power fails.
func TestLogThatWasReadAtTheStartSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		syncs  int
		change func(*Log) error
	}{
		"appending":                {1, func(l *Log) error { return l.StoreLogs(batch(4, 1, 2, 400)) }},
		"removing the last entry":  {1, func(l *Log) error { return l.DeleteRange(3, 3) }},
		"removing the first entry": {2, func(l *Log) error { return l.DeleteRange(1, 1) }},
		"removing all entries":     {5, func(l *Log) error { return l.DeleteRange(1, 3) }},
	} {
		for failing := 1; failing <= c.syncs; failing++ {
			dir, d := t.TempDir(), new(failingSync)
			l := mustOpen(t, dir, roomy, d.hook)
			store(t, l, batch(1, 1, 3, 10)...)
			d.countdown = failing
			if err := c.change(l); !errors.Is(err, errKilled) {
				t.Fatalf("%s: sync %d has failed, but the result is %v", name, failing, err)
			}
			must.NoError(t, l.Close())

			seen := contents(t, mustOpen(t, dir, roomy, d.hook))
			if left := contents(t, mustOpen(t, d.afterPowerCut(t), roomy)); !equal(left, seen) {
				t.Errorf("%s, sync %d: the log opened with %s, but a power cut leaves %s",
					name, failing, span(seen), span(left))
			}
		}
	}
}

func TestVoteThatWasReadAtTheStartSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	path, d := filepath.Join(t.TempDir(), voteFile), new(failingSync)
	s := mustOpenVote(t, path, Options{}, d.hook)
	d.countdown = 2 // the first sync is that of the term
	if err := (ballot{2, 2, "n1"}).store(s); !errors.Is(err, errKilled) {
		t.Fatalf("the sync has failed, but the result is %v", err)
	}
	must.NoError(t, s.Close())

	seen := read(t, mustOpenVote(t, path, Options{}, d.hook))
	if left := read(t, mustOpenVote(t, filepath.Join(d.afterPowerCut(t), voteFile), Options{})); left != seen {
		t.Errorf("the store opened with %+v, but a power cut leaves %+v", seen, left)
	}
}

// A follower is killed right after it has given its leader's snapshot the final name. At the next start, that snapshot
// replaces the log. If a power cut then took the name back, the follower would have neither the snapshot nor the log.
func TestSnapshotIsDurableBeforeItReplacesTheLogAtTheStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, killed := newPageCache(t), false
		d, err := OpenDir(t.TempDir(), DiskHook(c.hook).Before(func(op DiskOp) error {
			if killed {
				return errKilled
			}
			killed = op.Kind == Rename && filepath.Base(filepath.Dir(op.To)) == snapshotsDir
			return nil
		}))
		must.NoError(t, err)
		defer d.Close()
		s := newStores(t, d, roomy)
		store(t, s.Log, batch(1, 1, 3, 10)...)
		if err := storeSnapshot(t, s, 9); !errors.Is(err, errKilled) {
			t.Fatalf("the snapshot was not interrupted: %v", err)
		}
		must.NoError(t, s.Close())

		killed = false
		s, err = d.OpenStores(roomy)
		must.NoError(t, err)
		defer s.Close()
		if left := contents(t, s.Log); len(left) > 0 {
			t.Errorf("the snapshot has not replaced the entries %s", span(left))
		}
		c.expectDurable("OpenStores", nil)
	})
}
