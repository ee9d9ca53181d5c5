package concurrency

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/client/internal/queuekey"
	"kv/internal/wait"
	"kv/proto/kverr"
)

// queue is a fair queue of sessions. Each call that waits in it has a key, NAME/LEASE-NUMBER, which
// is attached to the lease of its session. The key that was created first is the holder's, and its
// creation revision is the fencing token. Each one waits for the deletion of the key
// ahead of its own.
type queue struct {
	session *Session
	name    string
	notHeld error // returned by methods for the holder

	mu   sync.Mutex
	held place // guarded by mu; zero if this is not the holder
}

// place is a key in a queue.
type place struct {
	key   string
	token uint64 // the creation revision; 0 while the key is not known to exist
}

// guard returns a transaction that executes an operation only if the key still has its place.
func (p place) guard(op client.Op) client.Txn {
	return client.Txn{If: []client.Compare{client.CreateRevisionIs(p.key, p.token)}, Then: []client.Op{op}}
}

// entry is the state of a call that enters a queue.
type entry struct {
	place
	// settle is set while the outcome of the put of the key is unknown. It returns nil once the put has been executed
	// or never will be.
	settle func(context.Context) error
}

// enter adds a key with a value and waits until it is the first. Without wait it returns ErrLocked
// if there are others.
func (q *queue) enter(ctx context.Context, value []byte, wait bool) error {
	s := q.session
	if s.Err() != nil {
		return s.Err()
	}
	call := &entry{key: queuekey.New(q.name, uint64(s.lease), s.keys.Add(1))}
	bound, cancel := s.bind(ctx)
	defer cancel()
	if err := s.reason(q.await(bound, call, value, wait)); err != nil {
		q.abandon(bound, call)
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if call.token > q.held.token { // otherwise this call has lost the lock already, and another goroutine has it
		q.held = call.place
	}
	return nil
}

// await returns once the key of a call is the first.
func (q *queue) await(ctx context.Context, call *entry, value []byte, wait bool) error {
	if err := q.checkLease(ctx); err != nil {
		return err
	}
	if err := q.removeInherited(ctx); err != nil {
		return err
	}
	c := q.session.client
	for {
		if call.token == 0 {
			if err := q.put(ctx, call, value); err != nil {
				return err
			}
		}
		keys, revision, err := headOfQueue(ctx, c, q.name, 2, client.CreatedBetween(0, call.token), client.Reverse())
		switch {
		case err != nil:
			return err
		case len(keys) == 0 || keys[0].Key != call.key:
			call.token = 0 // another client has deleted the key
		case len(keys) == 1:
			return nil
		case !wait:
			return ErrLocked
		default:
			ahead := keys[1].Key
			err := awaitKeyChange(ctx, c, oneKey(ahead), revision+1, client.WithoutPuts())
			if ctx.Err() != nil {
				return kverr.From(ctx.Err()).Withf("still waiting for %q, which is ahead in the queue", ahead).
					WithOutcome(kverr.NotDone).WithCause(ctx.Err())
			} else if err != nil {
				return err
			}
		}
	}
}

func oneKey(key string) client.Range { return client.Range{From: key, To: key + "\x00"} }

// checkLease refuses a session that has taken over the lease of a key with a TTL. No key of such a lease is in a queue.
func (q *queue) checkLease(ctx context.Context) error {
	s := q.session
	if s.takenOver == 0 {
		return nil
	}
	l, err := s.client.TimeToLive(ctx, s.lease)
	if l.Ephemeral {
		return client.ErrInvalid.Withf("a lock or an election needs a granted lease, but a put has made lease %d", l.ID)
	}
	return err
}

// removeInherited removes the keys that an earlier owner of the session's lease has left in the queue. They
// would block it as long as the session lives.
func (q *queue) removeInherited(ctx context.Context) error {
	s := q.session
	if s.takenOver == 0 {
		return nil
	}
	keys, _, err := listQueue(ctx, s.client, q.name, client.CreatedBetween(0, s.takenOver))
	for _, kv := range keys {
		if err == nil && kv.Lease == s.lease {
			_, err = s.client.Txn(ctx, place{kv.Key, kv.CreateRevision}.guard(client.OpDelete(kv.Key)))
		}
	}
	return err
}

// pollEvery is how often a waiter looks at its queue while the member has no room for its watch.
const pollEvery = 250 * time.Millisecond

// awaitKeyChange waits until a key of a range changes at a revision or later. It also returns nil if it cannot tell:
// at once if the history no longer reaches back to the revision, and after a pause if there are too many watches.
func awaitKeyChange(
	ctx context.Context, c *client.Client, keys client.Range, revision uint64, opts ...client.WatchOption,
) error {
	w, err := c.Watch(ctx, keys, append(opts, client.FromRevision(revision), client.WatchKeysOnly())...)
	if err == nil {
		for changes, failed := range w.All() {
			if err = failed; err != nil || len(changes.Changes) > 0 {
				break
			}
		}
	}
	if errors.Is(err, client.ErrCompacted) || (errors.Is(err, client.ErrOverloaded) && wait.Sleep(ctx, pollEvery)) {
		return nil
	}
	return err
}

// maxHeadKeys is the most keys that headOfQueue asks for in a transaction.
const maxHeadKeys = 1024

// limitsOfTxn are the errors of a transaction that reads too much. A List has no such limits. Through etcd's API they
// arrive as ErrInvalid or ErrMessageTooLarge. A full etcd 3.4 refuses every transaction with ErrQuota, but no List.
var limitsOfTxn = []error{
	client.ErrResultTooLarge, client.ErrTooManyOps, client.ErrInvalid, client.ErrMessageTooLarge, client.ErrQuota,
}

// headOfQueue returns the first n keys that listQueue would, or all if there are fewer. It reads few others, so that
// the cost for a waiter does not grow with the queue. It uses a transaction, because for a List on etcd the client
// would read the whole range and sort it itself.
func headOfQueue(
	ctx context.Context, c *client.Client, name string, n int, opts ...client.ReadOption,
) ([]client.KeyValue, uint64, error) {
	opts = append(opts, client.Sorted(client.SortByCreateRevision))
	for limit := n; limit <= maxHeadKeys; limit *= 8 { // other keys may lie between those of the queue
		list := client.OpList(client.Prefix(name+"/"), append(opts, client.Limit(limit))...)
		r, err := c.Txn(ctx, client.Txn{Then: []client.Op{list}})
		if slices.ContainsFunc(limitsOfTxn, func(limit error) bool { return errors.Is(err, limit) }) {
			break
		} else if err != nil {
			return nil, 0, err
		} else if len(r.Results) != 1 {
			return nil, 0, client.ErrInternal.Withf("the answer does not match the request").WithOutcome(client.NotDone)
		}
		keys := slices.DeleteFunc(r.Results[0].KVs, func(kv client.KeyValue) bool { return !isInQueue(name, kv) })
		if len(keys) >= n || !r.Results[0].More {
			return keys[:min(n, len(keys))], r.Revision, nil
		}
	}
	keys, revision, err := listQueue(ctx, c, name, opts...)
	return keys[:min(n, len(keys))], revision, err
}

// listQueue returns the keys of a queue, the holder's first, and the revision at which they were read. It must
// read the values, too: isInQueue needs them, and without them etcd 3.7 does not report the leases.
func listQueue(
	ctx context.Context, c *client.Client, name string, opts ...client.ReadOption,
) ([]client.KeyValue, uint64, error) {
	l, err := c.List(ctx, name+"/", append(opts, client.Sorted(client.SortByCreateRevision))...)
	if err != nil {
		return nil, 0, err
	}
	var keys []client.KeyValue
	for kv, err := range l.All() {
		if err != nil {
			return nil, 0, err
		}
		if isInQueue(name, kv) {
			keys = append(keys, kv)
		}
	}
	return keys, l.Revision, nil
}

// isInQueue distinguishes the keys of a queue from those of queues whose names begin with its own, and from other
// data. etcd's clients wait for all keys below the name, and so for ours.
func isInQueue(name string, kv client.KeyValue) bool {
	queue, ok := queuekey.Key{
		Name: kv.Key, Value: kv.Value, Lease: uint64(kv.Lease), HasTTL: kv.TTL != 0, Granted: kv.Granted,
	}.Queue()
	return ok && queue == name
}

// holder returns the place of the holder as far as this client has seen, or zero.
func (q *queue) holder() place {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.held
}

// isHeld is the condition that this is the holder.
func (q *queue) isHeld() client.Compare {
	held := q.holder()
	if held.token == 0 {
		return client.Compare{Key: q.name + "/", Field: client.FieldVersion, Relation: client.Less} // never true
	}
	condition := client.CreateRevisionIs(held.key, held.token)
	condition.ClusterID = q.session.cluster
	return condition
}

// token is 0 unless this is the holder. Once the session has ended, another session may be.
func (q *queue) token() uint64 {
	if q.session.Err() != nil {
		return 0
	}
	return q.holder().token
}

// execute executes an operation if a place still holds the queue, and otherwise returns notHeld.
func (q *queue) execute(ctx context.Context, held place, op client.Op) error {
	if held.token == 0 {
		return q.notHeld
	}
	ctx, cancel := q.session.bind(ctx)
	defer cancel()
	r, err := q.session.client.Txn(ctx, held.guard(op))
	err = q.session.reason(err)
	if err == nil && !r.Succeeded {
		err = q.notHeld
	}
	if err == q.notHeld || q.session.Err() != nil {
		q.forget(held)
	}
	return err
}

// forget notes that a place no longer holds the queue. Another call may hold it by now.
func (q *queue) forget(held place) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.held == held {
		q.held = place{}
	}
}
