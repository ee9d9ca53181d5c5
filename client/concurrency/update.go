package concurrency

import (
	"context"
	"math/rand/v2"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/proto/kverr"
)

// Update reads keys at one revision, calls change with them, and executes the operations that change returns, provided
// that none of the keys has changed meanwhile. Otherwise it reads the keys and calls change again, until ctx ends. So
// change must have no other effect than its result. The operations are executed at most once, and at one revision.
//
// change gets one element for each key, in the order of keys. A key that does not exist has a nil Value and the
// Version 0. The operations may be for any keys, but only changes of the keys that were read count as a conflict. If
// change returns no operations or an error, Update writes nothing.
//
// Errors: that of change, for errors.Is, and those of Client.Txn. client.OutcomeOf tells whether the operations may
// have been executed. If that is unknown, another Update could apply the change a second time.
func Update(
	ctx context.Context, c *client.Client, keys []string, change func(kvs []client.KeyValue) ([]client.Op, error),
) (client.TxnResult, error) {
	if len(keys) == 0 {
		return client.TxnResult{}, client.ErrInvalid.Withf("an update needs at least one key to read")
	}
	var gets []client.Op
	for _, key := range keys {
		gets = append(gets, client.OpGet(key))
	}
	// An update that comes back from a pause has two tries in a row. Suppose that another worker updates the key
	// without a break. Its write is nearly always under way, so the first try fails. But that failure returns the new
	// values, while the other worker still has to read them. So the second try wins, and the other worker has to pause.
	for pauses, tries := 0, 1; ; pauses, tries = pauses+1, 2 {
		r, err := c.Txn(ctx, client.Txn{Then: gets})
		if err != nil {
			return client.TxnResult{}, err
		}
		began := time.Now()
		for range tries {
			r, err = tryUpdate(ctx, c, gets, r, change)
			if err != nil || r.Succeeded {
				return r, err
			}
		}
		wait.Sleep(ctx, pauseAfterConflict(pauses, time.Since(began))) // if ctx has ended, the next read says so
	}
}

// tryUpdate makes one try with read, which has the results of gets. After a conflict, its result has newer ones.
func tryUpdate(
	ctx context.Context, c *client.Client, gets []client.Op, read client.TxnResult,
	change func([]client.KeyValue) ([]client.Op, error),
) (client.TxnResult, error) {
	if len(read.Results) != len(gets) {
		return client.TxnResult{}, client.ErrInternal.Withf("the answer does not match the request").
			WithOutcome(client.NotDone)
	}
	kvs, unchanged := make([]client.KeyValue, len(gets)), make([]client.Compare, len(gets))
	for i, result := range read.Results {
		kvs[i].Key = gets[i].Key
		if result.KV != nil {
			kvs[i] = *result.KV
		}
		unchanged[i] = client.ModRevisionIs(kvs[i].Key, kvs[i].ModRevision)
		unchanged[i].ClusterID = read.ClusterID
	}
	ops, err := change(kvs)
	switch {
	case err != nil:
		return client.TxnResult{}, abortedError{err}
	case len(ops) == 0:
		return client.TxnResult{Header: read.Header, Succeeded: true}, nil
	}
	return c.Txn(ctx, client.Txn{If: unchanged, Then: ops, Else: gets})
}

// pauseAfterConflict returns a random pause for an update that has paused so often before. Its unit is the time that
// the last tries took, so that it suits any network and disk. It stops growing soon, because an update that has waited
// long would otherwise get ever fewer chances.
func pauseAfterConflict(pauses int, took time.Duration) time.Duration {
	const first, doublings, longest = 8, 3, 2 * time.Second
	return rand.N(min(max(took, time.Millisecond)*first<<min(pauses, doublings), longest))
}

// abortedError is an error of the function of an Update. client.OutcomeOf finds that the update was not done.
type abortedError struct{ error }

var errAborted = &kverr.Error{Reason: "ABORTED", Outcome: kverr.NotDone, Text: "the update was aborted"}

func (e abortedError) Unwrap() []error { return []error{errAborted, e.error} }
