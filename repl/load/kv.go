package load

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/check"
)

// Target is a connection to a store: it performs one operation and bounds its time. It is called
// by many goroutines. missed reports an empty answer: a get or delete of an absent key, or a
// condition that did not hold. The error may be, or wrap, a *Failure.
type Target func(ctx context.Context, op Op) (missed bool, err error)

// Failure says how an operation on another store failed. Failures with the same Kind, Reason and
// Unknown are counted together.
type Failure struct {
	// Reason is a short constant, such as the name of a gRPC code.
	Reason string
	// Unknown: a write may have been done nevertheless.
	Unknown bool
	Err     error
}

// Error returns the text of the error.
func (f *Failure) Error() string { return f.Err.Error() }

// Unwrap returns the error.
func (f *Failure) Unwrap() error { return f.Err }

// failureOf classifies an error. One of an unknown type may mean anything.
func failureOf(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*kverr.Error](err); ok {
		return &Failure{Reason: e.Reason, Unknown: e.Outcome == client.Unknown, Err: err}
	}
	return &Failure{Reason: "OTHER", Unknown: true, Err: err}
}

const (
	// listLimit is how many keys a List reads at most.
	listLimit = 100
	// memberTimeout bounds a read from one member, so that a member that is down does not hold
	// up the clients for long.
	memberTimeout = 200 * time.Millisecond
)

// kv is a kv cluster as a target.
type kv struct {
	keys    []string
	prefix  string
	reads   []client.ReadOption
	stale   bool
	history *check.History  // nil records nothing
	members []string        // that some reads ask, if there is a history
	seen    []atomic.Uint64 // the last known revision of each key, 0 for absent
}

// kvTargets returns a target for each connection to a kv cluster.
func kvTargets(ctx context.Context, c *Config, keys []string) ([]Target, error) {
	k := &kv{keys: keys, prefix: c.Prefix, stale: c.Stale, history: c.History, seen: make([]atomic.Uint64, len(keys))}
	if c.Stale {
		k.reads = []client.ReadOption{client.Stale()}
	}
	if err := checkUnused(ctx, c.KV[0], c.Prefix); err != nil {
		return nil, err
	}
	if c.History != nil {
		members, err := c.KV[0].Members(ctx)
		if err != nil {
			return nil, err
		}
		k.members = members.Names()
		for _, key := range keys {
			c.History.Own(key)
		}
	}
	targets := make([]Target, len(c.KV))
	for i, conn := range c.KV {
		targets[i] = func(ctx context.Context, op Op) (bool, error) { return k.perform(ctx, conn, op) }
	}
	return targets, nil
}

// checkUnused returns an error if the cluster is etcd, which is likely to be in production, and has keys with a prefix.
func checkUnused(ctx context.Context, c *client.Client, prefix string) error {
	if _, err := c.Status(ctx, ""); err != nil || !c.IsEtcd(ctx) { // without an answer it could be either
		return err
	}
	l, err := c.List(ctx, prefix, client.CountOnly())
	if err != nil {
		return err
	}
	if l.Close(); l.Count > 0 {
		return fmt.Errorf("there are keys that begin with %s already; run the command again to get another prefix", prefix)
	}
	return nil
}

func (k *kv) perform(ctx context.Context, c *client.Client, op Op) (missed bool, err error) {
	switch op.Kind {
	case Txn:
		return k.transact(ctx, c, op)
	case List:
		return false, k.list(ctx, c, op)
	case Get:
		return k.get(ctx, c, op)
	}
	expect := k.seen[op.Number].Load()
	pending := k.begin(op, expect)
	if op.Kind == Delete {
		r, err := c.Delete(ctx, op.Key)
		pending.Delete(r, err)
		k.saw(op.Number, 0, err)
		return err == nil && r.Deleted == 0, err
	}
	var options []client.WriteOption
	if op.Kind == CAS {
		options = []client.WriteOption{client.IfRevision(expect)}
	}
	r, err := c.Put(ctx, op.Key, op.Value, options...)
	pending.Put(r, err)
	conflict, ok := errors.AsType[*kverr.Error](err)
	if ok && errors.Is(err, client.ErrConflict) && client.OutcomeOf(err) == client.NotDone {
		k.saw(op.Number, conflict.Revision, nil)
		return true, nil
	}
	k.saw(op.Number, r.Revision, err)
	return false, err
}

// begin records that an operation on one key begins, if there is a history.
func (k *kv) begin(op Op, expect uint64) *check.Pending {
	if k.history == nil {
		return nil // without the cost of an Operation
	}
	return k.history.Begin(check.Operation{Client: op.Client + 1, Kind: check.Kind(op.Kind.String()), Key: op.Key,
		Value: string(op.Value), Expect: expect, Stale: k.stale && op.Kind == Get})
}

// saw notes the revision of a key after an operation.
func (k *kv) saw(number int, revision uint64, err error) {
	if err == nil {
		k.seen[number].Store(revision)
	}
}

func (k *kv) get(ctx context.Context, c *client.Client, op Op) (missed bool, err error) {
	reads := k.reads
	if op.Random > 0 && (k.stale || op.Random%3 == 0) {
		reads = append(reads[:len(reads):len(reads)], client.At(k.members[op.Random/3%uint64(len(k.members))]))
		bounded, cancel := context.WithTimeout(ctx, memberTimeout)
		defer cancel()
		ctx = bounded
	}
	pending := k.begin(op, 0)
	r, err := c.Get(ctx, op.Key, reads...)
	pending.Get(r, err)
	return err == nil && r.KV == nil, err
}

// transact puts a key if it is still at the revision that was last seen, and otherwise reads it,
// so that the next attempt can succeed. With a history it depends on a second key as well, which
// it puts half of the time, and reads a third: this shows whether the store does transactions as
// a whole.
func (k *kv) transact(ctx context.Context, c *client.Client, op Op) (missed bool, err error) {
	count := 1
	if k.history != nil {
		count = min(3, len(k.keys))
	}
	var t client.Txn
	for i := range count {
		number := (op.Number + i) % len(k.keys)
		key := k.keys[number]
		if i < 2 {
			t.If = append(t.If, client.ModRevisionIs(key, k.seen[number].Load()))
		}
		t.Else = append(t.Else, client.OpGet(key))
		if i == 0 || i == 1 && op.Random%2 == 0 {
			t.Then = append(t.Then, client.OpPut(key, op.Value))
		} else {
			t.Then = append(t.Then, client.OpGet(key))
		}
	}
	pending := k.history.BeginTxn(op.Client+1, t)
	r, err := c.Txn(ctx, t)
	pending.End(r, err)
	for i, result := range r.Results {
		revision := uint64(0)
		if result.Kind == client.KindPut {
			revision = r.Revision
		} else if result.KV != nil {
			revision = result.KV.ModRevision
		}
		k.saw((op.Number+i)%len(k.keys), revision, err)
	}
	return err == nil && !r.Succeeded, err
}

// list reads keys from that of the operation on.
func (k *kv) list(ctx context.Context, c *client.Client, op Op) error {
	within := client.Within(client.Range{From: op.Key, To: client.Prefix(k.prefix).To})
	l, err := c.List(ctx, "", append(k.reads[:len(k.reads):len(k.reads)], within, client.Limit(listLimit))...)
	if err != nil {
		return err
	}
	for _, err := range l.All() {
		if err != nil {
			return err
		}
	}
	return nil
}
