package concurrency

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v7"
	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/client/internal/route"
	"kv/internal/mux"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A key in a queue lives as long as its session, and holds up all keys behind it. So the key of a call that has given
// up, or of a holder that has unlocked, must be deleted whatever has become of the caller's context. This file does
// that, in the background if need be. It rests on three rules.
//
// A late deletion removes only its own key. Each call of Lock has a key name that no other call uses, not even in
// another session with the same lease. The deletion keeps that name, and never looks at the Mutex again, which another
// goroutine may hold by then. So it does no harm however late or how often it is executed.
//
// An Unlock that returns an error releases nothing later. It returns an error only if each of its attempts was
// certainly not done, or if the lock is lost anyway. After an attempt with an unknown outcome, the caller can no longer
// rely on the lock. Then Unlock finishes the release, and returns nil.
//
// The deletion comes after the put. Suppose that Lock sends its put, and its context ends. If the deletion overtook
// the put, it would find nothing, and the put would then create a key that nobody knows of. So the put is settled
// first: see settleOnKV and putOnEtcd.
//
// All of this ends with the session, whose lease then takes the keys with it.

const (
	// cleanupTimeout is how long a call goes on with a context of its own to release what its caller holds.
	cleanupTimeout = 2 * time.Second
	// maxCleanupTry bounds one try at a deletion in the background.
	maxCleanupTry = time.Minute
)

// cleanupContext returns a context with the values of ctx that lasts for cleanupTimeout, even if ctx has ended.
func cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
}

// insist calls try until that reports that it is done, or ctx ends. Each try has twice the time of the one before it,
// so that a slow cluster can answer in the end. It reports whether a try was done.
func insist(ctx context.Context, try func(context.Context) (done bool)) bool {
	pauses := &backoff.ExponentialBackOff{
		InitialInterval: 20 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: time.Second,
	}
	for timeout := cleanupTimeout; ; timeout = min(2*timeout, maxCleanupTry) {
		bounded, cancel := context.WithTimeout(ctx, timeout)
		done := try(bounded)
		cancel()
		if done || !wait.Sleep(ctx, pauses.NextBackOff()) {
			return done
		}
	}
}

// exit deletes the holder's key.
func (q *queue) exit(ctx context.Context) error {
	s, held := q.session, q.holder()
	var err error
	inDoubt := false // an attempt may have deleted the key, or may still do so
	release := func(ctx context.Context) (done bool) {
		err = q.execute(ctx, held, client.OpDelete(held.key))
		if err == q.notHeld && inDoubt {
			err = nil
		}
		if err == nil || err == q.notHeld || s.Err() != nil {
			q.forget(held)
			return true
		}
		inDoubt = inDoubt || client.OutcomeOf(err) == client.Unknown
		return false
	}
	if release(ctx) {
		return err
	}
	// If ctx has no deadline, the client's timeout takes its place. The error of a request whose time is over matches
	// DeadlineExceeded, whatever its last attempt has returned. If no member can be reached, the connect timeout
	// ends the request earlier, with ErrUnreachable.
	outOfTime := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrUnreachable)
	if !outOfTime && !inDoubt {
		return err
	}
	own, cancel := cleanupContext(ctx)
	defer cancel()
	if insist(own, release) {
		return err
	}
	q.forget(held)
	s.spawn(func() { insist(s.ctx, release) })
	return nil
}

// abandon deletes the key of a call that has failed. It waits for that only while ctx lasts, and only briefly.
func (q *queue) abandon(ctx context.Context, call *entry) {
	if call.token == 0 && call.settle == nil {
		return // there is no key
	}
	s := q.session
	remove := func(ctx context.Context) (done bool) {
		if call.settle != nil && call.settle(ctx) != nil {
			return false
		}
		call.settle = nil
		_, err := s.client.Delete(ctx, call.key)
		return err == nil
	}
	if call.settle == nil { // otherwise the cluster has just failed to answer in time
		brief, cancel := context.WithTimeout(ctx, cleanupTimeout)
		defer cancel()
		if remove(brief) {
			return
		}
	}
	s.spawn(func() { insist(s.ctx, remove) })
}

// put creates the key of a call, and sets its token. If the outcome is unknown, it sets call.settle.
func (q *queue) put(ctx context.Context, call *entry, value []byte) error {
	s := q.session
	if ctx.Err() == nil && s.client.IsEtcd(ctx) {
		return q.putOnEtcd(ctx, call, value)
	}
	put := mux.NewCall()
	defer put.Free()
	req := put.Put()
	req.Key, req.Value, req.Lease, req.RequestId = put.Key(call.key), value, uint64(s.lease), &put.RequestID
	err := s.router.Do(ctx, route.Options{Kind: route.Write, ID: &put.RequestID}, put)
	switch {
	case err == nil:
		call.token = put.Response.(*kvv1.PutResponse).GetHeader().GetRevision()
	case client.OutcomeOf(err) == client.Unknown:
		id := proto.CloneOf(&put.RequestID)
		call.settle = func(ctx context.Context) error { return s.settleOnKV(ctx, call.key, id) }
	}
	return err
}

// settleOnKV returns nil once the put of a key with a request ID has been executed or never will be.
//
// It sends a deletion of the key with the ID of the put. The store executes at most one request for an ID. If the
// deletion comes first, it uses up the ID, and the store refuses the put. If the store refuses the deletion because
// the ID is used up or its session is forgotten, then it refuses any put with that ID that comes later, too.
func (s *Session) settleOnKV(ctx context.Context, key string, id *kvv1.RequestID) error {
	call := mux.NewCall()
	defer call.Free()
	call.Delete(&kvv1.DeleteRequest{Key: []byte(key), RequestId: id})
	err := s.router.Do(ctx, route.Options{Kind: route.Read}, call) // as a Read, it is repeated and keeps its ID
	if errors.Is(err, kverr.ErrSequence) || errors.Is(err, client.ErrSessionUnknown) {
		return nil
	}
	return err
}

// putOnEtcd is put for etcd, which has no request IDs. Only the answer to the put can settle it there, so an attempt
// that has begun does not end with ctx. If the answer is lost, as with its connection, the put is settled only when the
// key appears.
func (q *queue) putOnEtcd(ctx context.Context, call *entry, value []byte) error {
	s := q.session
	put := mux.NewCall() // which is not freed, because the attempt may still use it
	req := put.Put()
	req.Key, req.Lease = put.Key(call.key), uint64(s.lease)
	req.Value = bytes.Clone(value) // the caller may change it after Campaign has returned
	attempt := &route.Lasting{Until: s.ctx, Timeout: s.requestTimeout()}
	err := s.router.Do(ctx, route.Options{Kind: route.Once, Lasting: attempt}, put)
	switch {
	case err == nil:
		call.token = put.Response.(*kvv1.PutResponse).GetHeader().GetRevision()
	case client.OutcomeOf(err) == client.Unknown:
		call.settle = func(ctx context.Context) error {
			if known, err := attempt.Wait(ctx); known || err != nil {
				return err
			}
			return awaitKey(ctx, s.client, call.key)
		}
	}
	return err
}

// awaitKey returns nil once a key exists.
func awaitKey(ctx context.Context, c *client.Client, key string) error {
	for {
		got, err := c.Get(ctx, key)
		if err != nil || got.KV != nil {
			return err
		}
		if err := awaitKeyChange(ctx, c, oneKey(key), got.Revision+1); err != nil {
			return err
		}
	}
}
