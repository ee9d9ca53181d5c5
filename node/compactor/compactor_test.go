package compactor

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
)

func at(ms int) time.Time { return time.UnixMilli(int64(ms)) }

func TestRevisionsExpire(t *testing.T) {
	t.Parallel()
	r := new(revisionTimes)
	for ms := 0; ms <= 1000; ms++ {
		got := r.lastOlderThan(100*time.Millisecond, at(ms), uint64(ms)) // a revision each millisecond
		if got > 0 && got > uint64(max(ms-100, 0)) {
			t.Fatalf("at %d ms revision %d counts as expired", ms, got)
		}
		if ms > 110 && got < uint64(ms-110) {
			t.Fatalf("at %d ms only revision %d counts as expired", ms, got)
		}
		if len(r.samples) > slack+2 {
			t.Fatalf("%d samples are kept", len(r.samples))
		}
	}
}

// compactor returns a Compactor over revisions 2 to 5 that change two keys each. Those from
// 3 on replace versions of itemSize.
const itemSize = 10 + fsm.Overhead

func compactor(t *testing.T, limits Limits) *Compactor {
	m := fsmtest.New(t)
	for range 4 {
		m.Put(strings.Repeat("v", 9), "a", "b")
	}
	return New(Config{Machine: m.Machine, Limits: fixed(limits)})
}

func fixed(limits Limits) func() Limits { return func() Limits { return limits } }

// firstToKeep returns the revision with which the history should start, 0 if it can stay as it is.
func firstToKeep(c *Compactor, expired uint64) uint64 {
	return c.compaction(c.cfg.Limits(), expired).GetCompact().GetRevision()
}

func TestFirstRevisionToKeep(t *testing.T) {
	t.Parallel()
	const none = 1 << 20 // no limit
	for _, tt := range []struct {
		changes int
		bytes   uint64
		expired uint64
		want    uint64
	}{
		{none, none, 0, 0},
		{8, 6 * itemSize, 0, 0},
		{7, none, 0, 0}, // revision 2 lies across the limit
		{6, none, 0, 3},
		{5, none, 0, 3},
		{4, none, 0, 4},
		{0, none, 0, 5}, // the newest stays
		{none, 6 * itemSize * 9 / 10, 0, 3},
		{none, 4 * itemSize, 0, 4},
		{none, 4*itemSize - 1, 0, 4},
		{7, 2 * itemSize, 0, 5},
		{none, none, 2, 3},
		{none, none, 4, 5},
		{none, none, 5, 5},
		{7, none, 3, 4},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			t.Parallel()
			c := compactor(t, Limits{Changes: tt.changes, Bytes: tt.bytes, Age: time.Hour})
			if got := firstToKeep(c, tt.expired); got != tt.want {
				t.Errorf("the history should start with revision %d, want %d", got, tt.want)
			}
		})
	}
}

// A limit may be exceeded by a tenth.
func TestLimitsHaveSlack(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	c := New(Config{
		Machine: m.Machine, Limits: fixed(Limits{Changes: 100, Bytes: 1 << 20, Age: time.Hour}),
	})
	for i := 1; i <= 111; i++ {
		want := uint64(0)
		if m.Put("v", "k"); i == 111 {
			want = 13
		}
		if got := firstToKeep(c, 0); got != want {
			t.Fatalf("after %d changes the history should start with %d, want %d", i, got, want)
		}
	}
}

// A single revision stays, however many changes it has. After the next one it may be compacted.
func TestNewestRevisionStays(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	c := New(Config{
		Machine: m.Machine, Limits: fixed(Limits{Changes: 1, Bytes: 1, Age: time.Hour}),
	})
	m.Put("v", "a", "b", "c")
	m.Put("v", "a", "b", "c")
	m.Compact(3)
	if got := firstToKeep(c, 0); got != 0 {
		t.Errorf("the history should start with %d", got)
	}
	m.Put("v", "a")
	if got := firstToKeep(c, 0); got != 4 {
		t.Errorf("after another write the history should start with %d", got)
	}
}

// Watchers need time to receive a revision that is larger than the limits, and revert needs it, too.
func TestLargeRevisionOutlastsTheNextWrite(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	c := New(Config{
		Machine: m.Machine, Limits: fixed(Limits{Changes: 3, Bytes: 1 << 20, Age: time.Hour}),
	})
	m.Put("v", "a")
	m.Put("v", "a", "b", "c", "d", "e")
	for i, want := range []uint64{3, 3, 4} {
		m.Put("v", "x")
		if got := firstToKeep(c, 0); got != want {
			t.Errorf("after %d more writes the history should start with %d, want %d", i+1, got, want)
		}
	}
}

// A deletion of 100 keys stays in a history for 20, until the store is filled again by more than those 20.
func TestLargeRevisionStaysWhileTheQuotaHasRoom(t *testing.T) {
	t.Parallel()
	const size = 13 + fsm.Overhead
	m, value := fsmtest.New(t), strings.Repeat("v", 9)
	c := New(Config{Machine: m.Machine, Limits: fixed(Limits{Changes: 1000, Bytes: 20 * size, Age: time.Hour})})
	m.Do(&kvv1.Command{Op: &kvv1.Command_SetQuota{SetQuota: &kvv1.SetQuotaCommand{Bytes: 100 * size}}})
	for i := range 100 {
		m.Put(value, fmt.Sprintf("k%03d", i))
	}
	all := &kvv1.DeleteRequest{Range: &kvv1.Range{From: []byte("k"), To: []byte("l")}}
	m.Do(&kvv1.Command{Op: &kvv1.Command_Delete{Delete: all}})
	deletion := m.Revision()
	for i := 1; i <= 21; i++ {
		m.Put(value, fmt.Sprintf("k%03d", i))
		if first := firstToKeep(c, 0); (first > deletion) != (i > 20) {
			t.Fatalf("with %d new keys, the history should start with %d; the deletion is %d", i, first, deletion)
		}
	}
}

// Without changes the leader sleeps; a change wakes it.
func TestRunWaitsForChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := fsmtest.New(t)
		checks, compacted := 0, uint64(0)
		c := New(Config{
			Machine: m.Machine,
			Limits:  func() Limits { checks++; return Limits{Changes: 10, Bytes: 1 << 20, Age: time.Hour} },
			Write: func(_ context.Context, c *kvv1.Command) error {
				compacted = c.GetCompact().GetRevision()
				return nil
			},
			Logger: slog.New(slog.DiscardHandler),
		})
		go c.Run(t.Context())
		time.Sleep(time.Hour)
		synctest.Wait()
		if checks > 2*slack {
			t.Errorf("%d checks in an idle hour", checks)
		}
		for range 20 {
			m.Put("v", "k")
			c.Notify()
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if compacted != 12 {
			t.Errorf("compacted up to revision %d", compacted)
		}
		m.Compact(12)
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		if compacted != 21 {
			t.Errorf("after two hours compacted up to revision %d", compacted)
		}
	})
}

// Revision 3 has deleted two keys, and the first of the two writes that undo that comes after a pause.
func TestSparedRevisionOutlastsTheNextWrite(t *testing.T) {
	t.Parallel()
	const age, none = time.Hour, 1 << 20
	for _, tt := range []struct {
		pause   time.Duration
		changes int
		grace   time.Duration
	}{
		{12 * time.Hour, none, age / slack},
		{age + age/slack + time.Second, none, age / slack},
		{12 * time.Hour, 1, 0}, // the other limits do not wait
	} {
		synctest.Test(t, func(t *testing.T) {
			m := fsmtest.New(t)
			m.Put("v", "a", "b")
			m.Put("v", "a", "b")
			var oldest atomic.Uint64
			c := New(Config{
				Machine: m.Machine, Limits: fixed(Limits{Changes: tt.changes, Bytes: none, Age: age}),
				Write: func(_ context.Context, c *kvv1.Command) error {
					oldest.Store(c.GetCompact().GetRevision())
					return nil
				},
			})
			go c.Run(t.Context())
			time.Sleep(tt.pause)
			m.Put("v", "a")
			c.Notify()
			began := time.Now()
			for oldest.Load() < 4 && time.Since(began) < age {
				time.Sleep(time.Second)
			}
			if took := time.Since(began); took < tt.grace || took > tt.grace+2*time.Second {
				t.Errorf("%+v: revision 3 was compacted %s after the write", tt, took)
			}
		})
	}
}
