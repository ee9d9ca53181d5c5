package client

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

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

	mu    sync.Mutex // guards what follows
	key   string     // that holds the queue
	token uint64     // 0 if this is not the holder
}

// enter adds a key with a value and waits until it is the first. Without wait it returns ErrLocked
// if there are others.
func (q *queue) enter(ctx context.Context, value []byte, wait bool) error {
	s := q.session
	if s.Err() != nil {
		return s.Err()
	}
	key := fmt.Sprintf("%s/%d-%d", q.name, s.lease, s.keys.Add(1))
	bound, cancel := s.bind(ctx)
	defer cancel()
	token, err := q.await(bound, key, value, wait)
	if err = s.reason(err); err != nil {
		s.remove(ctx, key)
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.key, q.token = key, token
	return nil
}

// await returns the creation revision of the key once it is the first.
func (q *queue) await(ctx context.Context, key string, value []byte, wait bool) (token uint64, err error) {
	c := q.session.client
	if err := q.removeInherited(ctx); err != nil {
		return 0, err
	}
	for {
		if token == 0 {
			put, err := c.Put(ctx, key, value, WithLease(q.session.lease))
			if err != nil {
				return 0, err
			}
			token = put.Revision
		}
		keys, revision, err := listQueue(ctx, c, q.name)
		if err != nil {
			return 0, err
		}
		switch i := slices.IndexFunc(keys, func(kv KeyValue) bool { return kv.Key == key }); {
		case i < 0:
			token = 0 // another client has deleted the key
		case i == 0:
			return token, nil
		case !wait:
			return 0, ErrLocked
		default:
			ahead := keys[i-1].Key
			err := awaitKeyChange(ctx, c, Range{From: ahead, To: ahead + "\x00"}, revision+1, WithoutPuts())
			if ctx.Err() != nil {
				return 0, kverr.From(ctx.Err()).Withf("still waiting for %q, which is ahead in the queue", ahead).WithOutcome(kverr.NotDone).WithCause(ctx.Err())
			} else if err != nil {
				return 0, err
			}
		}
	}
}

// removeInherited removes the keys that an earlier owner of the session's lease has left in the queue. They
// would block it as long as the session lives.
func (q *queue) removeInherited(ctx context.Context) error {
	s := q.session
	if s.takenOver == 0 {
		return nil
	}
	keys, _, err := listQueue(ctx, s.client, q.name, CreatedBetween(0, s.takenOver))
	for _, kv := range keys {
		if err == nil && kv.Lease == s.lease {
			_, err = s.client.Txn(ctx, Txn{If: []Compare{CreateRevisionIs(kv.Key, kv.CreateRevision)}, Then: []Op{OpDelete(kv.Key)}})
		}
	}
	return err
}

// awaitKeyChange waits until a key of a range changes at a revision or later. It also returns nil if
// the history no longer reaches back to the revision.
func awaitKeyChange(ctx context.Context, c *Client, keys Range, revision uint64, opts ...WatchOption) error {
	w, err := c.Watch(ctx, keys, append(opts, FromRevision(revision), WatchKeysOnly())...)
	if err == nil {
		for changes, failed := range w.All() {
			if err = failed; err != nil || len(changes.Changes) > 0 {
				break
			}
		}
	}
	if errors.Is(err, ErrCompacted) {
		return nil
	}
	return err
}

// listQueue returns the keys of a queue, the holder's first, and the revision at which they were read. It must
// read the values, too: isInQueue needs them, and without them etcd 3.7 does not report the leases.
func listQueue(ctx context.Context, c *Client, name string, opts ...ReadOption) ([]KeyValue, uint64, error) {
	l, err := c.List(ctx, name+"/", append(opts, Sorted(SortByCreateRevision))...)
	if err != nil {
		return nil, 0, err
	}
	var keys []KeyValue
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
// data. etcd's clients wait for all keys below the name, and so for ours. The keys of their locks are empty, and named by their
// lease in hexadecimal. The name alone is not enough: IDs count from 1, so workers/1 may well be data with the lease 1.
// A key without a lease, such as report/2026-11, is data whatever its name: no session would ever delete it.
func isInQueue(name string, kv KeyValue) bool {
	rest, ok := strings.CutPrefix(kv.Key, name+"/")
	ofEtcd := len(kv.Value) == 0 && rest == fmt.Sprintf("%x", int64(kv.Lease))
	return ok && kv.Lease != 0 && (ofEtcd || queueKey.MatchString(rest))
}

var queueKey = regexp.MustCompile(`^\d+-\d+$`)

// held is the condition that this is the holder.
func (q *queue) held() Compare {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.token == 0 {
		return Compare{Key: q.name + "/", Field: FieldVersion, Relation: Less} // never true
	}
	return CreateRevisionIs(q.key, q.token)
}

func (q *queue) getToken() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.token
}

// exit removes the holder's key.
func (q *queue) exit(ctx context.Context) error {
	token := q.getToken()
	err := q.execute(ctx, func(key string) Op { return OpDelete(key) })
	if err == nil {
		q.forget(token)
	}
	return err
}

// execute executes an operation on the holder's key. It returns notHeld if that is not the first
// any more.
func (q *queue) execute(ctx context.Context, op func(key string) Op) error {
	q.mu.Lock()
	key, token := q.key, q.token
	q.mu.Unlock()
	if token == 0 {
		return q.notHeld
	}
	ctx, cancel := q.session.bind(ctx)
	defer cancel()
	r, err := q.session.client.Txn(ctx, Txn{If: []Compare{CreateRevisionIs(key, token)}, Then: []Op{op(key)}})
	err = q.session.reason(err)
	if err == nil && !r.Succeeded {
		err = q.notHeld
	}
	if err == q.notHeld || q.session.Err() != nil {
		q.forget(token)
	}
	return err
}

// forget notes that the holder's key is deleted, unless another call holds the queue by now.
func (q *queue) forget(token uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.token == token {
		q.key, q.token = "", 0
	}
}

// removeTimeout bounds an attempt to remove a key.
const removeTimeout = 2 * time.Second

// remove removes a key from its queue. If that fails, it tries again in the background, because the key
// would hold up all keys behind it.
func (s *Session) remove(ctx context.Context, key string) {
	remove := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, removeTimeout)
		defer cancel()
		_, err := s.client.Delete(ctx, key)
		return err
	}
	if remove(ctx) == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return // the key is deleted with the lease
	}
	s.background.Go(func() {
		waits := &backoff.ExponentialBackOff{InitialInterval: 20 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: time.Second}
		for remove(s.ctx) != nil && s.sleep(waits.NextBackOff()) {
		}
	})
}
