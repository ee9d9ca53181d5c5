package consensus

import (
	"reflect"
	"runtime"

	"github.com/hashicorp/raft"

	"kv/node/replication"
)

// This file works around bugs and gaps of the library, as of v1.8.0. ../replication/DESIGN.md lists them with
// those that are avoided elsewhere, and their tests.

// answered makes a future fail with ErrRaftShutdown when shut is closed, if it has no answer
// by then. When the library shuts down it forgets what it has handed to the state machine,
// with the futures of those entries. They have a field ShutdownCh for that case, which the
// library leaves nil: https://github.com/hashicorp/raft/blob/v1.8.0/fsm.go#L76.
func answered[F raft.Future](future F, shut chan struct{}) F {
	v := reflect.ValueOf(future)
	if v.Kind() != reflect.Pointer {
		return future // it has its answer from the beginning
	}
	if f := v.Elem().FieldByName("ShutdownCh"); f.CanSet() && f.Type() == reflect.TypeOf(shut) && f.IsNil() {
		f.Set(reflect.ValueOf(shut))
	}
	return future
}

// scanningTransport notices when the library has scanned the log. At its start the library reads every entry after the
// snapshot, only to find the configurations among them. Until that scan has ended, logStore leaves out the data of
// commands, which may be hundreds of megabytes. It does so only for a member's first instance.
type scanningTransport struct {
	*replication.Replicator
	instance *instance
}

// SetHeartbeatHandler implements raft.Transport. The library calls it after the scan, and before it starts a goroutine.
func (t scanningTransport) SetHeartbeatHandler(handler func(raft.RPC)) {
	t.instance.scanning.Store(false)
	t.Replicator.SetHeartbeatHandler(handler)
}

// exitGoroutine ends the library's goroutine whose call to a store has failed. The failure
// ends the node, but the library does not wait for that: it panics where it cannot store the
// term or read a committed entry, and elsewhere continues with a vote that is not stored
// (https://github.com/hashicorp/raft/issues/661). Deferred functions run, so that the library
// can still be shut down.
func (i *instance) exitGoroutine(err error) {
	if i.failure.CompareAndSwap(nil, &err) {
		close(i.failed)
	}
	runtime.Goexit()
}

// received is called with each AppendEntries before the library gets it. The library looks for the
// entry before the new ones in its log, where it is missing if a snapshot has replaced it. So it
// would reject a request that is repeated because its answer was lost, and the leader would go
// back to the beginning of its log, for ever or until it sends a snapshot that is older than the
// state. But what is in a snapshot is committed, and the leader has the same entries. So the
// request can begin where the log does; the library does not look for an entry before entry 1.
//
// A leader that was restored from an old disk may have other entries, and this member's answer could commit them. So
// entries that can no longer be compared are confirmed only if the request says that all of them are committed already.
func (l *library) received(req *raft.AppendEntriesRequest) {
	snapshot, _ := l.cfg.Stores.Snapshots.Newest()
	first, err := l.cfg.Stores.Log.FirstIndex()
	if first == 0 {
		first = snapshot.Index + 1
	}
	if err != nil || first == 1 || req.PrevLogEntry >= first || l.applier.applied() < snapshot.Index {
		return // the library finds what it looks for, or the state is not up to date
	}
	count := uint64(len(req.Entries))
	last := req.PrevLogEntry + count
	trimmed := min(count, first-1-req.PrevLogEntry) // how many of the entries come before the log
	switch {
	case first == snapshot.Index+1 && last >= snapshot.Index: // the last entry of the snapshot can be compared
		term := req.PrevLogTerm
		if trimmed > 0 {
			term = req.Entries[trimmed-1].Term
		}
		if term != snapshot.Term {
			// The term was read after the snapshot: it is not below that in which the entry was committed.
			if r := l.running(); r != nil && req.Term >= r.CurrentTerm() {
				leader := Server{ID: string(req.ID), Address: string(req.Addr), Voter: true}
				_ = l.forks.refuse(leader, req.Term, snapshot.Index)
			}
			return
		}
	case count > 0 && last < first && req.LeaderCommitIndex < last:
		return // no entry can be compared, so the library rejects the request
	}
	req.PrevLogEntry, req.PrevLogTerm, req.Entries = 0, 0, req.Entries[trimmed:]
}

// ownSnapshot is a snapshot that this member takes itself. The library records whichever snapshot ends last as its
// newest: https://github.com/hashicorp/raft/blob/v1.8.0/snapshot.go#L203. Suppose that n3 begins a snapshot at index
// 10, installs the leader's at index 50, and then ends its own. As a leader, n3 would find the term of entry 50 neither
// in its log nor in that record, and could send a new member no entries.
type ownSnapshot struct {
	raft.FSMSnapshot
	applier   *applier
	holdsTurn bool
}

// Persist implements raft.FSMSnapshot. It fails if the leader's snapshot has overtaken this one. Otherwise it delays
// any installation until Release, which the library calls once it has recorded this snapshot.
func (s *ownSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.FSMSnapshot.Persist(sink); err != nil { // it closes the sink, so no sync follows the check
		return err
	}
	s.applier.snapshotTurn.Lock()
	s.holdsTurn = true
	if newest, _ := s.applier.cfg.Stores.Snapshots.Newest(); newest.ID != sink.ID() {
		return raft.ErrNothingNewToSnapshot
	}
	return nil
}

// Release implements raft.FSMSnapshot.
func (s *ownSnapshot) Release() {
	if s.holdsTurn {
		s.applier.snapshotTurn.Unlock()
	}
	s.FSMSnapshot.Release()
}

// candidate returns the ID under which the library gets a request for a vote. The library votes only for the voters of
// its own configuration. But a member that has missed a promotion learns of it only from a leader, and there may be none
// without its vote: a majority is up and elects nobody. Raft votes without looking at the configuration (section 4.1 of
// Ongaro's thesis). So a candidate with a newer log, which may have a newer configuration, gets the ID of a voter. The
// library uses the ID only for that check; the replicator has it store the vote under the true one.
func (i *info) candidate(id string, lastIndex, lastTerm uint64) string {
	if i.library.raft() == nil || i.server(id).Voter {
		return id
	}
	if index, term := i.LastEntry(); lastTerm > term || lastTerm == term && lastIndex > index {
		for _, s := range i.Servers() {
			if s.Voter {
				return s.ID
			}
		}
	}
	return id
}

// replaceLog is called when the library has installed a snapshot. It removes the log, which ends
// with entry last, unless that has what follows the snapshot.
func (l *library) replaceLog(i *instance, last uint64) error {
	if snapshot, _ := l.cfg.Stores.Snapshots.Newest(); last > snapshot.Index {
		// The library still expects entries up to last, and rejects all that the leader sends:
		// https://github.com/hashicorp/raft/issues/697.
		l.reportStuck(i, "a snapshot replaced the log, but the library still expects the old entries")
	}
	return l.cfg.Stores.Reconcile()
}

// overwriting is called before the library removes the entries from first on, because the leader
// has others. The error keeps them in the log.
func (l *library) overwriting(first, last uint64) error {
	term, leader := l.termAndLeader()
	if first <= max(l.applier.applied(), l.lineage.record.Last().Index) {
		r := l.running()
		if r == nil { // the leader tries again
			return errForked
		}
		address, _ := r.LeaderWithID()
		return l.forks.refuse(Server{ID: string(leader), Address: string(address), Voter: true}, term, first)
	}
	var oldest, newest raft.Log
	if l.cfg.Stores.Log.GetLog(first, &oldest) == nil && l.cfg.Stores.Log.GetLog(last, &newest) == nil {
		l.cfg.Observer.Observe(EntriesOverwritten{
			First: first, Last: last, EntryTerm: oldest.Term, LastTerm: newest.Term, Leader: Name(string(leader)), Term: term,
		})
	}
	return nil
}
