package consensus

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"kv/internal/wait"
	"kv/node/lineage"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// The lineage is stored in the background, so that no write waits for it.
const (
	// noteEvery is the least time between two writes of the last committed entry. A killed process forgets that long.
	noteEvery = 50 * time.Millisecond
	// syncAfter is when such a write is made durable. A power failure forgets that long.
	syncAfter = time.Second
	// saveEvery is the least time between two writes of the whole lineage, unless the members change. A start reads
	// the rest from the log.
	saveEvery = 10 * time.Second
)

// lineageKeeper feeds the committed entries to the member's lineage, and stores it. Only entries on the member's own
// disk reach it, so the lineage never goes beyond the synced log.
type lineageKeeper struct {
	record    *lineage.Record
	clusterID string
	stores    *storage.Stores
	logger    *slog.Logger

	offered atomic.Pointer[kvv1.Lineage] // came with the snapshot that is being installed
	changed chan struct{}                // buffered by one
	// hasNewMembers is set from a change of the members until note has saved it. A member that loses its log then still
	// knows the other voters.
	hasNewMembers atomic.Bool

	writing       wait.Mutex // guards what follows, and the store
	noted, synced uint64     // indexes of the last committed entry in the store
}

// loadLineage reads the lineage of a member, and brings it up to the last entry that is known to be committed.
func loadLineage(stores *storage.Stores, clusterID string, logger *slog.Logger) *lineageKeeper {
	k := &lineageKeeper{clusterID: clusterID, stores: stores, logger: logger, changed: make(chan struct{}, 1)}
	snapshot, _ := stores.Snapshots.Newest()
	saved := k.decode(stores.Lineage.Summary())
	switch last := lineage.Last(saved); {
	case k.endsInLog(saved):
	case last.Index < snapshot.Index: // an older release has run since, or the process ended right after a snapshot
		saved.Terms = nil
	default:
		saved = k.decode(nil)
	}
	k.record = lineage.NewRecord(saved)
	if len(saved.GetTerms()) > 0 {
		k.readLog(snapshot.Index)
	}
	k.installed(snapshot)
	if committed := k.decode(stores.Lineage.Committed()); k.endsInLog(committed) {
		k.readLog(lineage.Last(committed).Index)
	}
	return k
}

// decode returns a stored lineage, or an empty one if the data is missing, damaged or of another cluster.
func (k *lineageKeeper) decode(data []byte) *kvv1.Lineage {
	l := new(kvv1.Lineage)
	if proto.Unmarshal(data, l) != nil || l.GetClusterId() != k.clusterID {
		return &kvv1.Lineage{ClusterId: k.clusterID}
	}
	return l
}

// endsInLog reports whether the last entry of a stored lineage is in the log, or is the last one of the snapshot. A
// release that knows no lineage may have replaced that entry.
func (k *lineageKeeper) endsInLog(l *kvv1.Lineage) bool {
	last := lineage.Last(l)
	if e, ok := k.entry(last.Index); ok {
		return e.Term == last.Term
	}
	snapshot, ok := k.stores.Snapshots.Newest()
	return ok && snapshot.Index == last.Index && snapshot.Term == last.Term
}

// entry returns an entry of the log. A command may come without its data.
func (k *lineageKeeper) entry(index uint64) (*raft.Log, bool) {
	e := new(raft.Log)
	return e, k.stores.Log.GetOutline(index, e) == nil
}

// readLog adds the entries of the log up to an index, which is committed.
func (k *lineageKeeper) readLog(index uint64) {
	for next := k.record.Last().Index + 1; next <= index; next++ {
		e, ok := k.entry(next)
		if !ok {
			return
		}
		k.add(e)
	}
}

// committed adds entries that are about to be applied, and those before them that the library keeps to itself.
func (k *lineageKeeper) committed(entries []*raft.Log) {
	for _, e := range entries {
		k.readLog(e.Index - 1)
		k.add(e)
	}
	k.notify()
}

func (k *lineageKeeper) add(e *raft.Log) {
	var members []*kvv1.LineageMember
	if e.Type == raft.LogConfiguration {
		members = lineageMembers(raft.DecodeConfiguration(e.Data))
		k.record.Succeed(k.decode(e.Extensions)) // see Survivor.Succession
	}
	changesMembers := members != nil && e.Index > k.record.Last().Index
	k.record.Add(lineage.Entry{Index: e.Index, Term: e.Term, AppendedAt: appendedAt(e)}, members)
	if changesMembers {
		k.hasNewMembers.Store(true)
	}
}

// installed records that the state is that of a snapshot.
func (k *lineageKeeper) installed(snapshot raft.SnapshotMeta) {
	// A snapshot has no time. The present one stands for that of the removals that it shows.
	last := lineage.Entry{Index: snapshot.Index, Term: snapshot.Term, AppendedAt: time.Now().UnixNano()}
	k.record.Install(last, lineageMembers(snapshot.Configuration), k.offered.Swap(nil))
}

func (k *lineageKeeper) notify() { wait.Nudge(k.changed) }

func lineageMembers(c raft.Configuration) (members []*kvv1.LineageMember) {
	for _, s := range serversOf(c) {
		members = append(members, &kvv1.LineageMember{Id: s.ID, Address: s.Address, Voter: s.Voter})
	}
	return members
}

// appendedAt returns lineage.Entry.AppendedAt.
func appendedAt(e *raft.Log) int64 {
	if e.AppendedAt.IsZero() {
		return 0
	}
	return e.AppendedAt.UnixNano()
}

// prepare creates the file that note overwrites, and keeps its content. It is called before the member runs: a file
// that appears later could be left behind by an `rm -r` of the data directory.
func (k *lineageKeeper) prepare() {
	k.writing.Lock()
	defer k.writing.Unlock()
	k.write(k.stores.Lineage.SetCommitted, k.decode(k.stores.Lineage.Committed()))
}

// run stores the lineage until ctx ends.
func (k *lineageKeeper) run(ctx context.Context) {
	var syncDue <-chan time.Time // nil while all is durable
	for saved := time.Now(); ; {
		select {
		case <-k.changed:
			k.note()
			if syncDue == nil {
				syncDue = time.After(syncAfter)
			}
			wait.Sleep(ctx, noteEvery)
		case <-syncDue:
			syncDue = nil
			k.sync()
			if time.Since(saved) >= saveEvery {
				k.save()
				saved = time.Now()
			}
		case <-ctx.Done():
			return
		}
	}
}

// note stores the last committed entry. It waits for the disk only if the members have changed.
func (k *lineageKeeper) note() {
	if k.hasNewMembers.Swap(false) {
		k.save()
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	last := k.record.Last()
	only := []*kvv1.TermRange{{Term: last.Term, FirstIndex: last.Index, LastIndex: last.Index}}
	record := &kvv1.Lineage{ClusterId: k.clusterID, Terms: only}
	if last.Index > k.noted && k.write(k.stores.Lineage.SetCommitted, record) {
		k.noted = last.Index
	}
}

// sync makes durable what note has stored.
func (k *lineageKeeper) sync() {
	k.writing.Lock()
	defer k.writing.Unlock()
	if k.synced < k.noted && k.stores.Lineage.SyncCommitted() == nil {
		k.synced = k.noted
	}
}

// save stores the whole lineage. It must be called when the log no longer has the entries since the last call.
func (k *lineageKeeper) save() {
	k.writing.Lock()
	defer k.writing.Unlock()
	k.write(k.stores.Lineage.SetSummary, k.record.Get())
}

// write reports whether a lineage was stored. If the disk has failed, the next write to the log says so.
func (k *lineageKeeper) write(store func([]byte) error, l *kvv1.Lineage) bool {
	data, err := proto.Marshal(l)
	if err == nil {
		err = store(data)
	}
	if err != nil {
		k.logger.Debug("cannot store what is known to be committed", "error", err)
	}
	return err == nil
}

// Lineage returns a copy of the summary of this member's committed log.
func (i *info) Lineage() *kvv1.Lineage { return i.library.lineage.record.Get() }
