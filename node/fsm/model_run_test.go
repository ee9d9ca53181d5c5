package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// rig is the machine under test with its model and a second machine.
type rig struct {
	m     *Machine
	model *model
	logs  []*raft.Log // all that m has applied
	twin  *Machine    // applies the same log in larger batches and restarts in between
	kept  []keptView
}

// keptView is a view with the model as it was when the view was taken.
type keptView struct {
	view  *Snapshot
	model *model
	hash  Hash
}

func newRig() *rig { return &rig{m: newSmall(), twin: newSmall(), model: newModel()} }

// newSmall is a machine with the limits of the model.
func newSmall() *Machine {
	m := New(Options{})
	m.state.sessions.limits = sessionLimits{sessions: modelSessions, results: modelResults, bytes: modelBytes}
	return m
}

func snapshotOf(t *rapid.T, m *Machine) []byte {
	var file bytes.Buffer
	s := m.TakeSnapshot()
	defer s.Release()
	if err := s.Write(&file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// restarted returns a new machine from a snapshot of m, and checks that it equals m.
func restarted(t *rapid.T, m *Machine) *Machine {
	file := snapshotOf(t, m)
	back := newSmall()
	if err := back.Restore(reader(file)); err != nil {
		t.Fatalf("restore: %v", err)
	}
	back.state.sessions.limits = m.state.sessions.limits
	if back.Hash() != m.Hash() {
		t.Fatal("the restored machine has another hash")
	}
	if got, want := back.Stats(), m.Stats(); got != want {
		t.Fatalf("after the restore the store has %+v, want %+v", got, want)
	}
	if !bytes.Equal(snapshotOf(t, back), file) {
		t.Fatal("the restored machine's snapshot has other bytes")
	}
	return back
}

func (r *rig) apply(t *rapid.T) {
	r.applyCommands(t, func() *kvv1.Command { return r.model.anyCommand(t) }, rapid.IntRange(0, 8).Draw(t, "commands"))
}

// applyCommands applies an entry of n commands to the machine and the model.
func (r *rig) applyCommands(t *rapid.T, next func() *kvv1.Command, n int) {
	r.model.index += uint64(rapid.IntRange(1, 2).Draw(t, "step")) // Raft keeps no-ops to itself
	var data []byte
	var want []Result
	var commands []*kvv1.Command
	for range n {
		c := next()
		data = append(data, must(c)...)
		commands = append(commands, c)
		want = append(want, r.model.apply(c))
	}
	l := entry(r.model.index, data)
	r.logs = append(r.logs, l)
	got, ok := r.m.ApplyBatch([]*raft.Log{l})[0].([]Result)
	if !ok || len(got) != len(want) {
		t.Fatalf("entry %d was not applied: %v", l.Index, r.m.Err())
	}
	for i := range got {
		if !sameResult(got[i], want[i]) {
			t.Fatalf("%v\nhas the result %s\nwant           %s", commands[i], showResult(got[i]), showResult(want[i]))
		}
	}
}

// catchUp applies to the twin what m has applied, in one batch, and compares the two.
func (r *rig) catchUp(t *rapid.T) {
	if rapid.Bool().Draw(t, "restart the twin") {
		r.twin = restarted(t, r.twin)
	}
	r.twin.ApplyBatch(r.logs)
	r.logs = nil
	if r.twin.Hash() != r.m.Hash() {
		t.Fatal("two machines have applied one log and differ")
	}
	if !bytes.Equal(snapshotOf(t, r.twin), snapshotOf(t, r.m)) {
		t.Fatal("two machines have applied one log, and their snapshots differ")
	}
}

func (r *rig) check(t *rapid.T) {
	v := r.m.View()
	r.model.checkView(t, v)
	v.Release()
	r.model.checkMachine(t, r.m)
	checkState(t, r.m.state)
	if len(r.kept) == 0 {
		return
	}
	old := rapid.SampledFrom(r.kept).Draw(t, "old view")
	old.model.checkView(t, old.view.View)
	if old.view.Hash() != old.hash {
		t.Fatalf("a view at revision %d has another hash than before", old.view.Revision())
	}
}

// TestAgainstModel applies random commands, restores and reads in random order. The machine and the
// model agree, and old views do not change.
func TestAgainstModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		r := newRig()
		t.Repeat(map[string]func(*rapid.T){
			"apply":       r.apply,
			"apply again": r.apply,
			"replay": func(t *rapid.T) {
				if err, _ := r.m.Apply(entry(r.model.index, put("replayed", "x"))).(error); r.model.index > 0 && !errors.Is(err, ErrAlreadyApplied) {
					t.Fatalf("an old entry: %v", err)
				}
			},
			"view":    func(*rapid.T) { r.keep() },
			"release": r.release,
			"pack":    r.pack,
			"restore": r.restore,
			"restart": func(t *rapid.T) { r.m = restarted(t, r.m) },
			"twin":    r.catchUp,
			"torn restore": func(t *rapid.T) {
				file := snapshotOf(t, r.m)
				n := rapid.IntRange(0, len(file)-1).Draw(t, "length")
				if err := r.m.Restore(reader(file[:n])); !errors.Is(err, ErrCorruptSnapshot) {
					t.Fatalf("a torn snapshot: %v", err)
				}
			},
			"": r.check,
		})
	})
}

// The state does not depend on how commands are divided into entries and calls, nor on a restart
// from a snapshot.
func TestStateIsIndependentOfBatching(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		model := newModel()
		var commands [][]byte
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			c := model.anyOperation(t) // without request ID: a session knows the index
			model.apply(c)
			commands = append(commands, must(c))
		}
		one := New(Options{})
		one.Apply(entry(1, join(commands...)))

		other := New(Options{})
		var logs []*raft.Log
		for index := uint64(1); len(commands) > 0; index++ {
			n := rapid.IntRange(1, len(commands)).Draw(t, "entry")
			logs = append(logs, entry(index, join(commands[:n]...)))
			commands = commands[n:]
		}
		other.ApplyBatch(logs[:rapid.IntRange(0, len(logs)).Draw(t, "restart")])
		other = restarted(t, other)
		other.ApplyBatch(logs) // with those that the snapshot has already
		if one.Hash() != other.Hash() {
			t.Fatalf("hash %s in one entry, %s in %d", one.Hash(), other.Hash(), len(logs))
		}
	})
}

// burst applies an entry of many puts and deletes of many keys, so that the indexes get inner nodes
// and a purge takes several steps.
func (r *rig) burst(t *rapid.T) {
	random := rand.New(rand.NewPCG(1, rapid.Uint64().Draw(t, "seed")))
	key := func() []byte { return binary.BigEndian.AppendUint16(nil, uint16(random.IntN(300))) }
	r.applyCommands(t, func() *kvv1.Command {
		switch random.IntN(8) {
		case 0:
			return &kvv1.Command{Op: &kvv1.Command_Delete{Delete: &kvv1.DeleteRequest{Key: key(), Prev: true}}}
		case 1:
			return revertCommand(string(key()), r.model.oldest+uint64(random.Int64N(int64(r.model.revision-r.model.oldest)+2)))
		}
		return putCommand(string(key()), string(key()))
	}, rapid.SampledFrom([]int{1, 20, 255, 256, 257}).Draw(t, "burst"))
}

// pack moves some keys to other slots, as a table does that shrinks. Then the open views are read and
// an entry is applied, before a purge can move the others.
func (r *rig) pack(t *rapid.T) {
	table := r.m.state.table
	if table.packing == nil {
		table.beginPacking()
	}
	table.pack(rapid.IntRange(0, len(table.items)).Draw(t, "slots"))
	checkState(t, r.m.state)
	for _, old := range r.kept {
		old.model.checkView(t, old.view.View)
	}
	r.apply(t)
}

// compactTo applies a compaction, often of nearly the whole history.
func (r *rig) compactTo(t *rapid.T) {
	revision := rapid.Uint64Range(r.model.oldest, r.model.revision+1).Draw(t, "revision")
	if rapid.Bool().Draw(t, "nearly all") {
		revision = max(r.model.revision, 2) - rapid.Uint64Range(0, 2).Draw(t, "left")
	}
	r.applyCommands(t, func() *kvv1.Command { return compactCommand(revision) }, 1)
}

// TestManyAgainstModel is TestAgainstModel with more keys and changes, and fewer
// kinds of commands.
func TestManyAgainstModel(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		r := newRig()
		for range rapid.IntRange(1, 6).Draw(t, "rounds") {
			r.burst(t)
			if rapid.Bool().Draw(t, "compact") {
				r.compactTo(t)
			}
			switch rapid.IntRange(0, 5).Draw(t, "then") {
			case 0:
				r.m = restarted(t, r.m)
			case 1:
				r.catchUp(t)
			case 2:
				r.keep()
			case 3:
				r.release(t)
			case 4:
				r.pack(t)
			}
			r.check(t)
		}
	})
}
