package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func deletion(key string, revision uint64) change {
	return change{item: &Item{Key: key, ModRevision: revision, older: &Item{Key: key, ModRevision: revision - 1}}}
}

// With any limit, tombstones stay in order and within the limit, and lose no deletion.
func TestTombstonesLoseNothing(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 300 {
		limit, revision := tombstoneOverhead+random.IntN(40*tombstoneOverhead), uint64(2)
		var ts tombstones
		deleted := make(map[string]uint64)
		for range 10 {
			var changes []change
			for range random.IntN(20) {
				key := make([]byte, random.IntN(1<<random.IntN(8)))
				for i := range key {
					key[i] = "\x00ab\xff"[random.IntN(1+random.IntN(4))]
				}
				revision++
				changes, deleted[string(key)] = append(changes, deletion(string(key), revision)), revision
			}
			if ts = ts.with(changes, limit); ts.bytes() > limit {
				t.Fatalf("%d bytes with a limit of %d", ts.bytes(), limit)
			}
			if slices.ContainsFunc(ts[len(ts):cap(ts)], func(t tombstone) bool { return t.key != "" }) {
				t.Fatal("the array keeps the keys of merged tombstones in memory")
			}
			for i := 1; i < len(ts); i++ {
				if ts[i-1].key >= ts[i].key || ts[i-1].covers(ts[i].key) {
					t.Fatalf("%+v is before %+v", ts[i-1], ts[i])
				}
			}
			for key, revision := range deleted {
				got := ts.within(Range{key, key + "\x00"})
				if len(got) != 1 || !got[0].covers(key) || got[0].deleted < revision || got[0].put < revision-1 {
					t.Fatalf("the deletion of %q at revision %d has left %+v", key, revision, got)
				}
			}
		}
	}
}

func TestManyDeletionsDoNotBlurTheirNeighbors(t *testing.T) {
	t.Parallel()
	const before, after = "/registry/services/default/api/1", "/registry/services/default/web/1"
	ts := tombstones(nil).with([]change{deletion(before, 2), deletion(after, 3)}, 100*tombstoneOverhead)
	for i := range uint64(3000) {
		changes := []change{deletion(fmt.Sprint("/registry/pods/", i), 4+i), deletion(fmt.Sprint("z", i), 4+i)}
		ts = ts.with(changes, 100*tombstoneOverhead)
	}
	want := fmt.Sprint(tombstones{{key: before, deleted: 2, put: 1}, {key: after, deleted: 3, put: 2}})
	if got := fmt.Sprint(ts.within(Range{"/registry/q", "y"})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// BenchmarkBury adds the deletions of an ordinary compaction to a full table.
func BenchmarkBury(b *testing.B) {
	deletions := func(n int) (changes []change) {
		for range n {
			changes = append(changes, deletion(fmt.Sprintf("jobs/%016x", rand.Uint64()), 2))
		}
		return changes
	}
	full, more := tombstones(nil).with(deletions(48_000), maxTombstoneBytes), deletions(5000)
	for b.Loop() {
		full.with(more, maxTombstoneBytes)
	}
}
