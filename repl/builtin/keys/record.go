package keys

import (
	"context"

	"kv/client"
	"kv/repl/check"
	"kv/repl/command"
)

// All commands of this package write keys, and read single ones, through this file: it records in
// the session's history what `check` needs.

// put sets a key.
func (w write) put(ctx context.Context, env *command.Env, key string, value []byte) (client.PutResult, error) {
	if w.keepValue { // the value is not known here
		return unrecorded(env, only(key)).Put(ctx, key, value, w.options()...)
	}
	op := check.Operation{Kind: check.Put, Key: key, Value: string(value)}
	if w.revision != nil {
		op.Kind, op.Expect = check.CAS, *w.revision
	}
	if w.lease != 0 || w.ttl != 0 || w.keepLease { // its end deletes the key
		unrecorded(env, only(key))
	}
	pending := env.History.Begin(op)
	r, err := env.Client.Put(ctx, key, value, w.options()...)
	pending.Put(r, err)
	return r, err
}

// delete deletes a key.
func (w write) delete(ctx context.Context, env *command.Env, key string) (client.DeleteResult, error) {
	pending := env.History.Begin(check.Operation{Kind: check.Delete, Key: key})
	r, err := env.Client.Delete(ctx, key, w.options()...)
	pending.Delete(r, err)
	return r, err
}

// get reads a key. A read of an old revision says nothing about the present, so it is not recorded.
func (r read) get(ctx context.Context, env *command.Env, key string) (client.GetResult, error) {
	var pending *check.Pending
	if r.revision == 0 {
		pending = env.History.Begin(check.Operation{Kind: check.Get, Key: key, Stale: r.stale})
	}
	result, err := env.Client.Get(ctx, key, r.options()...)
	pending.Get(result, err)
	return result, err
}

// unrecorded returns the client for a write that the history cannot describe. The write counts as
// one by another client, which may change any of the keys.
func unrecorded(env *command.Env, keys ...client.Range) *client.Client {
	for _, r := range keys {
		env.History.ChangedElsewhere(r)
	}
	return env.Client
}

// only is the range of one key.
func only(key string) client.Range { return client.Range{From: key, To: key + "\x00"} }
