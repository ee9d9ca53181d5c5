package node

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"kv/node/server"
	"kv/proto/kverr"
)

// forward sends a call to the leader and waits for the response. The outcome of a write is unknown once
// the request may have reached the leader, and "not done" before. If another member becomes leader, the
// call ends: a deposed leader may never answer it.
func (m *member) forward(ctx context.Context, method string, req, resp proto.Message) error {
	leader, ctx, cancel := m.consensus.LeaderCall(ctx)
	defer cancel()
	if leader.ID == "" || leader.ID == memberID(m.self) || server.Forwarded(ctx) {
		return m.consensus.NotLeader()
	}
	sent, err := m.toLeader.send(ctx, leader, method, req, resp)
	switch {
	case err == nil:
		return nil
	case !errors.Is(context.Cause(ctx), kverr.ErrLostLeadership):
		return m.fromLeader(err, leader.Name(), sent)
	case !sent:
		return m.consensus.NotLeader()
	case kverr.FromStatus(err).Outcome == kverr.NotDone:
		return m.fromLeader(err, leader.Name(), true)
	default:
		return kverr.ErrLostLeadership
	}
}

// fromLeader translates the error of a forwarded call. sent says whether the request may have reached the
// leader.
func (m *member) fromLeader(err error, leader string, sent bool) error {
	e := kverr.FromStatus(err)
	switch {
	case errors.Is(e, kverr.ErrWrongReceiver), errors.Is(e, kverr.ErrClusterMismatch), errors.Is(e, kverr.ErrNotKV):
		// The client must not conclude that this member's address is wrong.
		return kverr.ErrNoLeader.Withf("another program answers at the address of the leader %q", leader).WithCause(e)
	case sent || e.Outcome == kverr.NotDone:
		return e
	case errors.Is(e, kverr.ErrTimeout), errors.Is(e, kverr.ErrCanceled):
		return e.Withf("the call ended before it was forwarded to the leader").WithOutcome(kverr.NotDone)
	default:
		return kverr.ErrUnreachable.Withf("member %q cannot reach the leader %q", m.cfg.Name, leader).WithCause(e.Unwrap())
	}
}
