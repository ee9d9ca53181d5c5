package etcd

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/session"
)

// etcd's clients never repeat a write, and expect the server to wait for a leader. So this member retries for them.

// timeout bounds a request. It is etcd's: 5 s for the disk, and time for two elections.
func (a *api) timeout() time.Duration { return 5*time.Second + 2*a.ElectionTimeout }

// retry repeats an attempt while it fails because the leader changes, until the timeout. Its errors are entries of
// kverr. After the timeout it returns the error of the last attempt.
func (a *api) retry(ctx context.Context, attempt func() error) error {
	for pause, waited := 2*time.Millisecond, time.Duration(0); ; pause = min(2*pause, 50*time.Millisecond) {
		e := kverr.FromStatus(attempt())
		if e == nil {
			return nil
		}
		if waited += pause; !temporary(e) || waited > a.timeout() || a.Server.Stopping().Err() != nil || !sleep(ctx, pause) {
			return e
		}
	}
}

func temporary(e *kverr.Error) bool {
	return e.Code == codes.Unavailable || e.Code == codes.Unknown || e.Code == codes.Canceled
}

// call makes a call that may be repeated, and returns its response, which is a Resp.
func call[Resp any](ctx context.Context, a *api, method string, req proto.Message) (resp *Resp, err error) {
	err = a.retry(ctx, func() error {
		answer, err := a.Server.Call(ctx, method, req)
		resp, _ = answer.(*Resp)
		return err
	})
	return resp, err
}

// write makes a write exactly once. It sets the field of req by which the store recognizes a repetition.
func write[Resp any](ctx context.Context, a *api, method string, req proto.Message, field **kvv1.RequestID) (*Resp, error) {
	m, err := a.Member()
	if err != nil {
		return nil, err
	}
	var id session.ID
	applied, _ := m.Machine.Applied()
	deadline, _ := ctx.Deadline()
	if err := a.sessions.Begin(ctx, deadline, applied, &id); err != nil {
		return nil, err
	}
	defer a.sessions.End(&id)
	*field = new(kvv1.RequestID)
	var resp any
	unknown := false // an attempt may have succeeded
	err = a.retry(ctx, func() (err error) {
		for {
			id.Fill(*field)
			if resp, err = a.Server.Call(ctx, method, req); err == nil {
				return nil
			}
			e := kverr.FromStatus(err)
			if unknown = unknown || e.Outcome == kverr.Unknown; unknown || !e.Is(kverr.ErrSessionUnknown) {
				return e
			}
			a.sessions.Renew(&id, e.AppliedIndex)
		}
	})
	switch {
	case err != nil && unknown && !session.IsResult(err):
		return nil, kverr.ErrTimeout // etcd's word for an unknown outcome
	case err != nil:
		return nil, err
	}
	index := resp.(interface{ GetHeader() *kvv1.Header }).GetHeader().GetAppliedIndex()
	for old := a.written.Load(); old < index && !a.written.CompareAndSwap(old, index); {
		old = a.written.Load()
	}
	return resp.(*Resp), nil
}

// awaitCatchUp holds calls back while a member replays the log after it has started or joined. Otherwise clients
// would see its revision go back.
func (a *api) awaitCatchUp(ctx context.Context) error {
	if a.caughtUp.Load() {
		return nil
	}
	m, err := a.Member()
	if err != nil {
		return err
	}
	applied, _ := m.Machine.Applied()
	if row, _ := m.Machine.Member(a.Self.GetName()); applied < m.LastIndexAtStart || memberID(row) != memberID(a.Self) {
		if err := a.retry(ctx, func() error { return m.AwaitReadIndex(ctx) }); err != nil {
			return err
		}
	}
	a.caughtUp.Store(true)
	return nil
}

// awaitOwnWrites precedes reads of this member's state. A member of etcd answers a write when it has applied it, and
// clients rely on that; ours answers when the leader has. If the log does not arrive, it gives up.
func (a *api) awaitOwnWrites(ctx context.Context) {
	m, err := a.Member()
	for index, began := a.written.Load(), time.Now(); err == nil; {
		if applied, _ := m.Machine.Applied(); applied >= index || !sleep(ctx, time.Millisecond) {
			return
		}
		if time.Since(began) > a.ElectionTimeout {
			a.written.CompareAndSwap(index, 0)
			return
		}
	}
}

// sleep reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
