package fsm

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/wire"
)

func atVersion(t testing.TB, version uint32) *Machine {
	m := New(Options{})
	do(t, m, must(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: &kvv1.SetClusterCommand{Id: "id", Version: version}}}))
	return m
}

func advanceCommand(revision uint64) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_Compact{Compact: &kvv1.CompactRequest{Revision: revision, Advance: true}}}
}

func TestSnapshotFormatFollowsTheVersion(t *testing.T) {
	t.Parallel()
	for version, format := range map[uint32]uint32{0: 5, kvv1.Version3: 6, kvv1.Version4: 7} {
		m := atVersion(t, version)
		do(t, m, must(grantCommand(1000)))
		do(t, m, must(setCluster("id", "a command without a version does not lower it")))
		file := persisted(t, m)
		first, err := newRecordReader(reader(file)).next()
		head := new(kvv1.SnapshotRecord)
		if err := errors.Join(err, proto.Unmarshal(first, head)); err != nil {
			t.Fatal(err)
		}
		again := restored(t, file)
		lease, _ := again.Lease(1)
		if got := head.GetState(); got.GetFormat() != format || got.GetClusterVersion() != version || again.Hash() != m.Hash() {
			t.Errorf("version %d: the snapshot begins with %v", version, got)
		}
		if (lease.Checkpoint != 0) != (version >= kvv1.Version3) {
			t.Errorf("version %d: %+v", version, lease)
		}
	}
}

func TestNewerVersionStopsTheMachine(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	set := &kvv1.SetClusterCommand{Id: "id", Version: kvv1.ProtocolVersion + 1}
	m.Apply(entry(1, wire.AppendField(nil, 1, &kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: set}})))
	if !errors.Is(m.Err(), ErrUnknownCommand) {
		t.Errorf("got %v", m.Err())
	}
}

func TestRecoveryJumps(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	do(t, m, put("a", "1"))
	do(t, m, put("a", "2"))
	set := &kvv1.SetClusterCommand{Id: "new", Version: kvv1.Version3, Recovered: true}
	do(t, m, must(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: set}}))
	m = restored(t, persisted(t, m))
	if r := do(t, m, put("b", "1")); r.Revision != 3+kvv1.RevisionGap+1 {
		t.Errorf("the next revision is %d", r.Revision)
	}
	m = restored(t, persisted(t, m))
	v := m.View()
	defer v.Release()
	if _, err := v.Keys(24); err != ErrCompacted {
		t.Errorf("a lost revision: %v", err)
	}
	if it, _, _ := m.Get([]byte("a")); it.ModRevision != 3 {
		t.Errorf("the old key is %+v", it)
	}
	lease := do(t, m, must(grantCommand(1000))).Response.(*kvv1.GrantLeaseResponse).GetLease()
	if lease < kvv1.RevisionGap {
		t.Errorf("the next lease is %d", lease)
	}
}

func TestOnlyAStoreThatNeverHadAKeyAdvances(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version3)
	if r := do(t, m, must(advanceCommand(MaxJump+1))); r.Err != ErrInvalid || r.Revision != 1 {
		t.Errorf("beyond 2^53: %+v", r)
	}
	if r := do(t, m, must(advanceCommand(21))); r.Revision != 21+kvv1.RevisionGap {
		t.Errorf("a new store: %+v", r)
	}
	do(t, m, put("a", "1"))
	used := do(t, m, del("a")).Revision
	do(t, m, must(compactCommand(used)))
	if r := do(t, m, must(advanceCommand(5*kvv1.RevisionGap))); r.Revision != used {
		t.Errorf("a store that had a key: %+v", r)
	}
}

func TestCheckpointOfALease(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version3)
	do(t, m, must(grantCommand(9000)))
	before := m.TakeSnapshot()
	defer before.Release()
	hash := before.Hash()
	for _, remaining := range []uint64{4000, 0} {
		set := &kvv1.CheckpointLeasesCommand{Checkpoints: []*kvv1.LeaseCheckpoint{{Grant: 7, RemainingMs: 1}, {Grant: 1, RemainingMs: remaining}}}
		do(t, m, must(&kvv1.Command{Op: &kvv1.Command_CheckpointLeases{CheckpointLeases: set}}))
		want := Lease{ID: 1, Grant: 1, TTL: 9 * time.Second, Checkpoint: min(m.index, remaining), Remaining: milliseconds(remaining)}
		if got, _ := restored(t, persisted(t, m)).Lease(1); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	if before.Hash() != hash {
		t.Error("a checkpoint has changed an earlier snapshot")
	}
}

// A list at an earlier revision passes over all deleted keys, even if it finds none.
func TestDeletedKeysCountAsWork(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const keys, lists = 20_000, 260
	m := atVersion(t, kvv1.Version3)
	m.state.revision++
	for i := range keys {
		m.state.insert(&Item{Key: fmt.Sprint(i), CreateRevision: 2, ModRevision: 2, Version: 1})
	}
	list := &kvv1.ListRequest{Range: &kvv1.Range{}, Revision: do(t, m, must(deleteRange("", ""))).Revision}
	do(t, m, put("x", "1"))
	reads := &kvv1.TxnRequest{Success: slices.Repeat([]*kvv1.RequestOp{{Request: &kvv1.RequestOp_List{List: list}}}, lists)}
	v := m.View()
	defer v.Release()
	_, err := v.Txn(reads)
	if r := do(t, m, must(&kvv1.Command{Op: &kvv1.Command_Txn{Txn: reads}})); r.Err != ErrTooMuchWork || err != ErrTooMuchWork {
		t.Errorf("as a command: %v, in a view: %v", r.Err, err)
	}
}

func TestWorkOfATransactionIsLimited(t *testing.T) {
	t.Parallel()
	const keys, scans = 100, 60 // each key counts 1001 visits if its value is compared
	all := &kvv1.Range{}
	write := &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte("written")}}}
	conditions, lists := &kvv1.TxnRequest{}, &kvv1.TxnRequest{}
	for range scans {
		conditions.Compare = append(conditions.Compare, &kvv1.Compare{Range: all, Field: kvv1.Compare_FIELD_VALUE, Relation: kvv1.Compare_RELATION_NOT_EQUAL, Value: []byte("x")})
		list := &kvv1.ListRequest{Range: all, SortBy: kvv1.SortBy_SORT_BY_VALUE, Limit: 1, KeysOnly: true, MinModRevision: 1000}
		lists.Success = append(lists.Success, &kvv1.RequestOp{Request: &kvv1.RequestOp_List{List: list}})
	}
	for version, want := range map[uint32]error{0: nil, kvv1.Version3: ErrTooMuchWork} {
		m := atVersion(t, version)
		value := make([]byte, 1000*bytesPerVisit)
		for i := range keys {
			m.state.revision++
			m.state.insert(&Item{Key: fmt.Sprint(i), Value: value, CreateRevision: m.state.revision, ModRevision: m.state.revision, Version: 1})
		}
		m.publish()
		for _, reads := range []*kvv1.TxnRequest{conditions, lists} {
			v := m.View()
			if _, err := v.Txn(reads); err != ErrTooMuchWork {
				t.Errorf("version %d, without a write: %v", version, err)
			}
			v.Release()
			ops := []*kvv1.RequestOp{write, {Request: &kvv1.RequestOp_Txn{Txn: reads}}}
			before := m.Revision()
			id := &kvv1.RequestID{Session: m.index, Sequence: 1}
			r := do(t, m, must(&kvv1.Command{Op: &kvv1.Command_Txn{Txn: &kvv1.TxnRequest{Success: ops, RequestId: id}}}))
			if kept, ok := sessionOf(m.state.sessions.recent.Back().Value.(*session).message()); !ok || kept.results[0].Err != want {
				t.Errorf("version %d: a snapshot keeps the result as %+v", version, kept.results)
			}
			if r.Err != want || (r.Revision == before) != (want != nil) {
				t.Errorf("version %d: revision %d after %d, error %v, want %v", version, r.Revision, before, r.Err, want)
			}
		}
	}
}
