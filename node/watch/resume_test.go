package watch

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

var resumeSeed = flag.Uint64("resume-seed", 0, "run TestResumeAgainstModel with this `seed` only")

// event is a change as a client sees it. value and prev are the revisions of the puts that wrote them, 0 for none.
type event struct {
	key                   string
	revision, value, prev uint64
}

func (e event) String() string {
	return fmt.Sprintf("%s@%d(%d<-%d)", strings.TrimLeft(e.key, "_"), e.revision, e.value, e.prev)
}

// world is a member, and a model that never compacts. The model does not read the member's history.
type world struct {
	*store
	t      *testing.T
	random *rand.Rand
	// padding begins each key, and makes keys so long that their tombstones exceed the bound.
	padding string

	revision uint64
	events   []event
	values   map[string]uint64 // of the keys that exist
	leases   map[string]uint64
	// floor is the revision of the last compaction after which no earlier watch resumes.
	floor uint64
	seen  map[string]int // how often each result has occurred
}

func (w *world) key() string {
	key := make([]byte, 1+w.random.IntN(3))
	for i := range key {
		key[i] = "abcd"[w.random.IntN(4)]
	}
	return w.padding + string(key)
}

// change notes a revision, unless it has no keys.
func (w *world) change(put bool, keys ...string) {
	if len(keys) > 0 {
		w.revision++
	}
	for _, key := range keys {
		e := event{key: key, revision: w.revision, prev: w.values[key]}
		delete(w.values, key)
		delete(w.leases, key)
		if put {
			e.value, w.values[key] = w.revision, w.revision
		}
		w.events = append(w.events, e)
	}
}

func (w *world) existing(match func(key string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.values)), func(key string) bool { return !match(key) })
}

func (w *world) write() {
	key, value := w.key(), fmt.Sprint(w.revision+1)
	switch n := w.random.IntN(10); {
	case n < 4:
		keys := []string{key}
		if other := w.key(); other != key && n == 0 {
			keys = append(keys, other)
		}
		w.Put(value, keys...)
		w.change(true, keys...)
	case n < 6:
		lease := w.leases[w.key()]
		if lease == 0 {
			lease = w.Grant(time.Hour)
		}
		put := &kvv1.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease}
		w.Do(&kvv1.Command{Op: &kvv1.Command_Put{Put: put}})
		w.change(true, key)
		w.leases[key] = lease
	case n < 8:
		w.Delete(key)
		w.change(false, w.existing(func(other string) bool { return other == key })...)
	case n < 9:
		prefix := key[:min(len(key), len(w.padding)+2)]
		r := &kvv1.Range{From: []byte(prefix), To: []byte(prefix + "z")}
		w.Do(&kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Range: r}}})
		w.change(false, w.existing(func(key string) bool { return strings.HasPrefix(key, prefix) })...)
	case len(w.leases) > 0:
		lease := slices.Min(slices.Collect(maps.Values(w.leases)))
		w.Revoke(lease)
		w.change(false, w.existing(func(key string) bool { return w.leases[key] == lease })...)
	}
}

func (w *world) compact(automatic bool) {
	oldest := w.Stats().Oldest
	if oldest == w.revision {
		return
	}
	revision := w.revision - w.random.Uint64N(w.revision-oldest)
	automatic = automatic && w.Version() >= kvv1.Version4
	compact := &kvv1.CompactRequest{Revision: revision}
	if w.Do(&kvv1.Command{Op: &kvv1.Command_Compact{Compact: compact}, Automatic: automatic}); !automatic {
		w.floor = revision
	}
}

func (w *world) setCluster(c *kvv1.SetClusterCommand) {
	c.Id = "id"
	w.Do(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: c}})
}

// reload replaces the state by its snapshot, as a restart does, and as a member that has fallen behind.
func (w *world) reload() {
	snapshot := w.TakeSnapshot()
	defer snapshot.Release()
	var data bytes.Buffer
	if err := errors.Join(snapshot.Write(&data), w.Restore(io.NopCloser(&data))); err != nil {
		w.t.Fatal(err)
	}
	if w.padding == "" && w.Hash() != snapshot.Hash() {
		w.t.Fatal("the state differs from its snapshot")
	}
}

// trial is a watch with what it has received.
type trial struct {
	req   *kvv1.WatchRequest
	group *Group
	watch *Watch
	got   []event
	err   error
}

func (w *world) open() *trial {
	req := &kvv1.WatchRequest{NoPuts: w.random.IntN(5) == 0, NoDeletes: w.random.IntN(5) == 0}
	req.Prev, req.StartRevision = w.random.IntN(3) == 0, w.revision+1-min(w.revision, w.random.Uint64N(60))
	switch from := w.key(); w.random.IntN(4) {
	case 0:
		req.Range = &kvv1.Range{From: []byte(from), To: []byte(from + "z")}
	case 1:
		to := w.key()
		req.Range = &kvv1.Range{From: []byte(min(from, to)), To: []byte(max(from, to) + "\x00")}
	default:
		req.Key = []byte(from)
	}
	r := &trial{req: req, group: w.hub.NewGroup()}
	revisionOf := func(kv *kvv1.KeyValue) (revision uint64) {
		_, _ = fmt.Sscan(string(kv.GetValue()), &revision) // 0 without a value
		return revision
	}
	r.watch, _, r.err = r.group.Add(context.Background(), req, func(resp *kvv1.WatchResponse) error {
		for _, c := range resp.GetChanges() {
			kv := c.GetKv()
			e := event{string(kv.GetKey()), kv.GetModRevision(), revisionOf(kv), revisionOf(c.GetPrev())}
			r.got = append(r.got, e)
		}
		return nil
	})
	return r
}

// wanted returns the events of a watch on a store that never compacts.
func (w *world) wanted(req *kvv1.WatchRequest) (events []event) {
	for _, e := range w.events {
		matches := e.key == string(req.GetKey())
		if r := req.GetRange(); r != nil {
			matches = e.key >= string(r.GetFrom()) && e.key < string(r.GetTo())
		}
		filtered := (e.value == 0 && req.GetNoDeletes()) || (e.value != 0 && req.GetNoPuts())
		if !req.GetPrev() {
			e.prev = 0
		}
		if matches && !filtered && e.revision >= req.GetStartRevision() {
			events = append(events, e)
		}
	}
	return events
}

// finish lets a watch catch up, and compares it with the model.
func (w *world) finish(r *trial) {
	w.hub.Publish()
	w.hub.offerPublished()
	for progress := uint64(0); r.err == nil && progress < w.revision; {
		progress, r.err = r.group.Flush(func(_ *Watch, err error) error { return err })
	}
	if r.watch != nil {
		r.group.Remove(r.watch)
	}
	want, start, oldest := w.wanted(r.req), r.req.GetStartRevision(), w.Stats().Oldest
	gone := slices.DeleteFunc(slices.Clone(want), func(e event) bool { return e.revision >= oldest })
	// The one change at the start is known, unless its previous version is needed, or a tombstone hides its put.
	missed := len(gone) > 1 || (len(gone) == 1 && (gone[0].revision > start || gone[0].prev != 0))
	if len(gone) == 1 && gone[0].value != 0 {
		missed = missed || slices.ContainsFunc(w.events, func(e event) bool {
			return e.key == gone[0].key && e.revision > start && e.revision < oldest
		})
	}
	fail := func(why string) {
		w.t.Fatalf("%s: {%.200v} with the history from %d, floor %d\n got %v, %v\nwant %v",
			why, r.req, oldest, w.floor, r.got, r.err, want)
	}
	switch {
	case len(r.got) > len(want) || !slices.Equal(r.got, want[:len(r.got)]):
		fail("wrong events")
	case r.err == nil && len(r.got) < len(want):
		fail("missing events")
	case r.err == nil && start < oldest:
		w.seen[fmt.Sprintf("resumed with %d compacted changes", min(len(gone), 1))]++
	case r.err == nil:
		w.seen["started in the history"]++
	case !errors.Is(r.err, kverr.ErrCompacted):
		fail("another error")
	case missed || start < w.floor:
		w.seen["compacted"]++
	case w.padding == "":
		fail("it has missed nothing")
	default:
		w.seen["compacted beyond the bound"]++
	}
}

// run makes random changes. Watches are opened in the past, and some stay open while the hub is told nothing.
func (w *world) run(steps int) {
	var waiting []*trial
	w.setCluster(&kvv1.SetClusterCommand{Version: kvv1.Version3})
	for step := range steps {
		w.write()
		switch n := w.random.IntN(400); {
		case step == 30:
			w.setCluster(&kvv1.SetClusterCommand{Version: kvv1.Version4})
		case n < 60:
			w.compact(true)
		case n < 62 && w.padding == "":
			w.compact(false)
		case n == 62 && w.padding == "":
			w.setCluster(&kvv1.SetClusterCommand{Recovered: true})
			w.revision += kvv1.RevisionGap
			w.floor = w.revision
		case n == 63 || (n > 380 && w.padding == ""):
			w.reload()
		}
		r := w.open()
		if r.err == nil && r.req.GetStartRevision() < w.floor {
			w.t.Fatalf("a watch starts at %d, before the floor %d", r.req.GetStartRevision(), w.floor)
		}
		if waiting = append(waiting, r); w.random.IntN(10) == 0 {
			for _, r := range waiting {
				w.finish(r)
			}
			waiting = nil
		}
	}
}

// A watch gets exactly the events of a store that never compacts, or a part of them and then "compacted". Below the
// bound of the tombstones, it is told that only if it has missed a change, or after a compaction that is not automatic.
func TestResumeAgainstModel(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	seen := make(map[string]int)
	for i := range testsched.Size(t, 15, 40) {
		seed := rand.Uint64()/20*20 + uint64((i+1)%20)
		if *resumeSeed != 0 {
			seed = *resumeSeed
		}
		t.Log("-resume-seed", seed)
		w := &world{
			store: newStore(t), t: t, random: rand.New(rand.NewPCG(seed, 0)), revision: 1, seen: seen,
			values: make(map[string]uint64), leases: make(map[string]uint64),
		}
		steps := 500
		if seed%20 == 0 { // slow, and not in the sample
			w.padding, steps = strings.Repeat("_", 400<<10), 200
		}
		if w.run(steps); *resumeSeed != 0 {
			return
		}
	}
	t.Log(seen)
	if seen["resumed with 0 compacted changes"] == 0 || seen["resumed with 1 compacted changes"] == 0 {
		t.Error("no watch has resumed")
	}
}

// One compaction may cover more changes than the state machine looks at in one step, which are 65,536. A deletion in
// the first step must still be known afterwards.
func TestResumeAfterALargeCompaction(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	w := &world{store: newStore(t), t: t}
	w.setCluster(&kvv1.SetClusterCommand{Version: kvv1.Version4})
	w.Put("v", "deleted")
	start := w.Revision() + 1
	w.Put("v", "other")
	w.Delete("deleted")
	for range 70_000 {
		w.Put("v", "other")
	}
	compact := &kvv1.CompactRequest{Revision: w.Revision()}
	w.Do(&kvv1.Command{Op: &kvv1.Command_Compact{Compact: compact}, Automatic: true})

	for key, want := range map[string]error{"deleted": kverr.ErrCompacted, "quiet": nil} {
		req := &kvv1.WatchRequest{Key: []byte(key), StartRevision: start}
		_, _, err := w.hub.NewGroup().Add(t.Context(), req, func(*kvv1.WatchResponse) error { return nil })
		if !errors.Is(err, want) {
			t.Errorf("a watch of the key %q resumes with the error %v, want %v", key, err, want)
		}
	}
}
