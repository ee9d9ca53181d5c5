package consensus

import (
	"slices"

	"github.com/hashicorp/raft"
)

// A leader writes its own log in parallel with the followers (Ongaro's thesis, section 10.2.1). Its
// fsync overlaps with theirs, so a write waits for about one fsync instead of two.
//
// The library has no notion of that. It counts the leader for the majority when StoreLogs
// returns, so its commit index may be ahead of the leader's disk. Let D be the last entry up
// to which the leader's log is on disk. Then no member applies an entry, and no client
// learns of it, before a majority has it on disk:
//
//   - Only commands are stored without waiting, by a leader, in its own term. All else waits
//     for its own fsync, and so for all entries before it.
//   - The leader applies nothing beyond D (applier). So it answers no client, serves no read
//     and takes no snapshot of it, and the log is removed only below what is applied.
//   - The commit index that it sends is at most D (replication.Member.Durable): a follower
//     would otherwise apply an entry that only its own disk has. The index that it gives to
//     reads may be beyond D; it only makes them wait.
//   - A deposed leader confirms entries that it has without storing them again, and votes.
//     Both happen in a later term. A term is stored before the library acts in it, and
//     storing it waits for the fsync (voteStore).
//   - An entry that the library takes for committed, while this disk does not have it, may be
//     on a minority of the disks. It cannot be overwritten while this process lives, since a
//     majority has it in memory or on disk and refuses candidates without it. If the process
//     ends, no client has learned of the entry: like every unanswered write it may be lost.
//   - After a failed fsync D stays. The log refuses all further use, the replicator sends
//     nothing (library.diskError), and the node ends. The term can still be stored, because the
//     library panics otherwise; it says nothing about the log.
//   - While an fsync hangs the leader applies nothing, and its next append and a later term
//     wait. diskError ends its leadership.
//
// The library calls StoreLogs only on its main goroutine, which alone makes a member the
// leader, so that the state is exact while StoreLogs runs. While an instance is replaced the
// state is that of the old one, and nothing is stored without waiting.

// writesAhead reports whether StoreLogs may return before the entries are on disk.
func (l *library) writesAhead(logs []*raft.Log) bool {
	r := l.running()
	return r != nil && r.State() == raft.Leader && !slices.ContainsFunc(logs, func(e *raft.Log) bool { return e.Type != raft.LogCommand })
}
