package fsm

import (
	"math"
	"runtime"
	"testing"
	"testing/synctest"
)

const changesPerSlice = purgeSlice * purgeStep

// deleteAndCompact deletes the keys of filled from one on, and compacts that deletion.
func deleteAndCompact(t *testing.T, m *Machine, from int) {
	do(t, m, encoded(t, deleteRange(string(ordered(from)), "")))
	do(t, m, put("last", "x"))
	do(t, m, encoded(t, compactCommand(m.Revision())))
}

// Neither a reader nor a writer waits until a large compaction is freed.
func TestRequestsPurgeASlice(t *testing.T) {
	t.Parallel()
	m := filled(4*changesPerSlice, 1, ordered)
	deleteAndCompact(t, m, 0)
	for name, request := range map[string]func(){
		"view":     func() { m.View().Release() },
		"snapshot": func() { m.TakeSnapshot().Release() },
		"put":      func() { do(t, m, put("k", "x")) },
	} {
		before := unpurged(m)
		request()
		if freed := before - unpurged(m); freed < changesPerSlice || freed > changesPerSlice+purgeStep {
			t.Errorf("a %s has freed %d of %d changes, want about %d", name, freed, before, changesPerSlice)
		}
	}
	checkState(t, m.state)
}

// Purge frees all history without a further request: after a compaction, and after the last view that needed it.
func TestPurgeOfAnIdleMachine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys, few = 4 * changesPerSlice, 10
		m := filled(keys, 1, ordered)
		go m.Purge(t.Context())
		deleteAndCompact(t, m, keys/2)
		synctest.Wait()
		if unpurged(m) != 0 {
			t.Errorf("%d changes are left after the compaction", unpurged(m))
		}

		v := m.View()
		deleteAndCompact(t, m, few)
		synctest.Wait()
		if unpurged(m) < keys/2-few {
			t.Errorf("only %d changes are left for the view", unpurged(m))
		}
		v.Release()
		synctest.Wait()
		if unpurged(m) != 0 || len(m.state.table.items) != few+1 {
			t.Errorf("%d changes and %d slots are left after the view", unpurged(m), len(m.state.table.items))
		}
		checkState(t, m.state)
	})
}

// A snapshot stays the same while the slots of other keys are freed and reused, and while its own keys move.
func TestSnapshotWhileSlotsChange(t *testing.T) {
	t.Parallel()
	const keys, kept = 32 * purgeStep, 4 * purgeStep
	m := filled(keys, 1, ordered)
	earlier := m.View() // delays the purge
	do(t, m, encoded(t, deleteRange("", string(ordered(keys-kept)))))
	do(t, m, put("last", "x"))
	do(t, m, encoded(t, compactCommand(m.Revision())))
	s := m.TakeSnapshot()
	defer s.Release()
	want := s.Hash()

	// The steps are made here, one for each round, and the commands bypass those of the machine.
	delete(m.state.views, earlier.oldest)
	packed := 0
	for i := 0; m.state.purge(); i++ {
		for _, r := range []Result{
			m.state.applyCommand(putCommand(string(ordered(i)), "again")),
			m.state.applyCommand(putCommand(string(ordered(keys-1-i)), "changed")),
			m.state.applyCommand(deleteRange(string(ordered(keys-kept+i)), string(ordered(keys-kept+i+1)))),
		} {
			if r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		if m.state.table.packing != nil {
			packed++
		}
		if s.Hash() != want {
			t.Fatalf("the snapshot has changed after %d steps", i+1)
		}
	}
	if slots := len(m.state.table.items); packed < 2 || slots > 2*kept {
		t.Errorf("the table has %d slots after %d steps of packing", slots, packed)
	}
	checkState(t, m.state)
}

// The memory of deleted keys comes back, with that of the map, the slots and the history.
func TestDeletedKeysAreFreed(t *testing.T) {
	const keys = 100_000
	before := heapBytes()
	m := filled(keys, 1, ordered)
	deleteAndCompact(t, m, 100)
	m.purge(math.MaxInt)
	if held := int64(heapBytes()) - int64(before); held > 4*keys {
		t.Errorf("each deleted key still takes %d bytes", held/keys)
	}
	runtime.KeepAlive(m)
}
