package concurrency

import (
	"context"
	"iter"

	"kv/client"
	"kv/proto/kverr"
)

// ErrNotElected: the Election is not the leader, or there is none.
var ErrNotElected error = &kverr.Error{Reason: "NOT_ELECTED", Outcome: kverr.NotDone, Text: "not elected"}

// Election elects a leader among sessions. It leads until it resigns or its session ends. The next
// leader is the candidate that has waited longest. Its methods are safe for concurrent use. What
// Mutex says about holders applies to leaders. etcd's clients can take part in the same election.
type Election struct{ queue queue }

// NewElection returns an election without becoming a candidate. Its keys are NAME/LEASE-NUMBER.
func NewElection(s *Session, name string) *Election {
	return &Election{queue{session: s, name: name, notHeld: ErrNotElected}}
}

// Campaign waits until this is the leader. Leader and Observe show the value to others, such as an
// address. Errors: those of Mutex.Lock, and of Put about the value.
func (e *Election) Campaign(ctx context.Context, value []byte) error {
	return e.queue.enter(ctx, value, true)
}

// Proclaim changes the value of the leader. Errors: ErrNotElected, that of the session if it has
// ended, and those of Txn.
func (e *Election) Proclaim(ctx context.Context, value []byte) error {
	held := e.queue.holder()
	return e.queue.execute(ctx, held, client.OpPut(held.key, value, client.WithLease(e.queue.session.lease)))
}

// Resign makes the next candidate the leader, even if ctx has ended; see Mutex.Unlock. Errors: those of
// Mutex.Unlock, with ErrNotElected for ErrNotLocked.
func (e *Election) Resign(ctx context.Context) error { return e.queue.exit(ctx) }

// Token returns the fencing token of the last Campaign. It is 0 before Campaign, after Resign, and once the session has
// ended. Like Mutex.Token it does not ask the cluster: to learn whether this still leads, put Held in a transaction.
func (e *Election) Token() uint64 { return e.queue.token() }

// Held is the condition of a transaction that this is the leader; see Mutex.Held.
func (e *Election) Held() client.Compare { return e.queue.isHeld() }

// Leader returns the key of the leader, which may be that of another session. Its CreateRevision is
// the fencing token. Errors: ErrNotElected if there is no leader, and those of List.
func (e *Election) Leader(ctx context.Context) (client.KeyValue, error) {
	leader, _, err := e.leader(ctx)
	if err == nil && leader.Key == "" {
		err = ErrNotElected
	}
	return leader, err
}

// leader returns a zero KeyValue if there is no leader, and the revision at which that was so.
func (e *Election) leader(ctx context.Context) (client.KeyValue, uint64, error) {
	keys, revision, err := headOfQueue(ctx, e.queue.session.client, e.queue.name, 1)
	if err != nil || len(keys) == 0 {
		return client.KeyValue{}, revision, err
	}
	return keys[0], revision, nil
}

// Observe yields the key of the leader, and again after each change of the leader or of its value;
// a zero KeyValue if there is no leader any more. Of changes in quick succession it may yield only
// the last. It ends with an error when ctx ends, or with one of List or Watch.
func (e *Election) Observe(ctx context.Context) iter.Seq2[client.KeyValue, error] {
	return func(yield func(client.KeyValue, error) bool) {
		var shown client.KeyValue
		for {
			leader, revision, err := e.leader(ctx)
			if err == nil && (leader.Key != shown.Key || leader.ModRevision != shown.ModRevision) {
				if !yield(leader, nil) {
					return
				}
				shown = leader
			}
			if err == nil {
				err = awaitKeyChange(ctx, e.queue.session.client, client.Prefix(e.queue.name+"/"), revision+1)
			}
			if err != nil {
				yield(client.KeyValue{}, err)
				return
			}
		}
	}
}
