package etcd

import (
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v7"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"kv/internal/requestid"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// etcd's clients never repeat a write, and expect the server to wait for a leader. So this member retries for them.

// timeout bounds a request. It is etcd's: 5 s for the disk, and time for two elections.
func (a *api) timeout() time.Duration { return 5*time.Second + 2*a.ElectionTimeout }

// retry repeats an attempt while it fails because the leader changes. When the timeout has passed since the first
// failure, ctx ends or this member has stopped, it returns the error of the last attempt. The first attempt does not count:
// a large deletion may take longer than the timeout.
func (a *api) retry[T any](ctx context.Context, attempt func() (T, error)) (T, error) {
	var failed time.Time
	pauses := &backoff.ExponentialBackOff{InitialInterval: 2 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: 50 * time.Millisecond}
	result, err := backoff.Retry(ctx, func() (T, error) {
		result, err := attempt()
		if err != nil && failed.IsZero() {
			failed = time.Now()
		}
		if err != nil && (!temporary(err) || a.stopped(err) || time.Since(failed) > a.timeout()) {
			return result, backoff.Permanent(err)
		}
		return result, err
	}, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(0))
	if err != nil {
		return result, backoff.AsRetryError(err).LastErr
	}
	return result, nil
}

// stopped reports whether this member has stopped. While it completes the calls in flight, it still reaches the others.
func (a *api) stopped(err error) bool {
	return (errors.Is(err, kverr.ErrStopping) || errors.Is(err, kverr.ErrShutdown)) && a.Server.Stopping().Err() != nil
}

func temporary(err error) bool {
	code := kverr.From(err).Code
	return code == codes.Unavailable || code == codes.Unknown || code == codes.Canceled
}

// response is a response of kv's API.
type response interface {
	proto.Message
	GetHeader() *kvv1.Header
}

// call makes a call that may be repeated. method is a method of a service, such as kvv1.KVServer.Get.
func (a *api) call[S any, Req proto.Message, Resp response](
	ctx context.Context, method func(S, context.Context, Req) (Resp, error), req Req,
) (Resp, error) {
	return a.retry(ctx, func() (Resp, error) { return a.Server.Do(ctx, method, req) })
}

// write makes a write exactly once. It sets the field of req by which the store recognizes a repetition.
func (a *api) write[S any, Req proto.Message, Resp response](
	ctx context.Context, method func(S, context.Context, Req) (Resp, error), req Req, field **kvv1.RequestID,
) (Resp, error) {
	var none Resp
	var id requestid.ID
	if err := a.beginWrite(ctx, &id); err != nil {
		return none, err
	}
	defer a.sessions.End(&id)
	*field = new(kvv1.RequestID)

	unknown := false // an attempt may have succeeded
	attempt := func() (Resp, error) {
		for {
			id.Fill(*field)
			sending, release := a.attemptContext(ctx)
			resp, err := a.Server.Do(sending, method, req)
			release()
			if err != nil && kverr.From(err).Outcome == kverr.Unknown {
				unknown = true
			}
			if unknown || !errors.Is(err, kverr.ErrSessionUnknown) {
				return resp, err
			}
			a.sessions.Renew(&id, kverr.From(err).AppliedIndex)
		}
	}
	if a.FailInterruptedWrites {
		return a.failInterrupted(ctx, attempt)
	}
	resp, err := a.retry(ctx, attempt)
	switch {
	case err == nil:
		a.noteWrite(resp.GetHeader().GetAppliedIndex())
		return resp, nil
	case unknown && !requestid.IsResult(err):
		return none, kverr.ErrTimeout // etcd's word for an unknown outcome
	default:
		return none, err
	}
}

// lastingKey marks the context of a write whose result this member needs even if the call is canceled.
type lastingKey struct{}

// attemptContext returns the context for an attempt at a write. With lastingKey, an attempt that has begun ends only
// with a timeout of its own or with the server. No attempt begins after ctx has ended.
func (a *api) attemptContext(ctx context.Context) (_ context.Context, release func()) {
	if ctx.Value(lastingKey{}) == nil || ctx.Err() != nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.timeout())
	stop := context.AfterFunc(a.Server.Stopping(), cancel) // the server waits for its calls
	return ctx, func() { stop(); cancel() }
}

// failInterrupted makes a write as etcd does: if it meets a change of the leader, it times out, and the client cannot know
// whether it happened. The first such write through this member does happen, and so does every second one after it. That
// way one failover shows both outcomes. The error comes once there is a leader again, and not after etcd's 7 s.
func (a *api) failInterrupted[Resp response](ctx context.Context, attempt func() (Resp, error)) (Resp, error) {
	var none Resp
	resp, err := attempt()
	if err == nil {
		a.noteWrite(resp.GetHeader().GetAppliedIndex())
	}
	if err == nil || !temporary(err) {
		return resp, err
	}
	if a.interrupted.Add(1)%2 == 1 {
		_, err = a.retry(ctx, attempt)
	} else {
		err = a.awaitReadIndex(ctx)
	}
	if err != nil {
		return none, rpctypes.ErrGRPCTimeout
	}
	return none, rpctypes.ErrGRPCTimeoutDueToLeaderFail
}

// beginWrite sets the ID of a new write in this member's own session.
func (a *api) beginWrite(ctx context.Context, id *requestid.ID) error {
	m, err := a.Member()
	if err != nil {
		return err
	}
	applied, _ := m.Machine.Applied()
	return a.sessions.Begin(ctx, time.Now().Add(a.timeout()), applied, id)
}
