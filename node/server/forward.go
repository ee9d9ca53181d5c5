package server

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"kv/node/consensus"

	"kv/proto/kverr"
)

// This file sends the calls that only the leader can answer from a follower to the leader's Raft port.
//
// A call is forwarded once: two members that each believe the other leads would loop.
//
// Writes travel on the stream that clients use (package mux), one for each user, so that the leader checks the same
// rights as for a unary call. A user's renewals of leases have such a stream of their own, where they do not wait
// behind large writes. Other calls are unary, and so is a call that overlaps with no other.

// Forwarder sends a member's calls to its leader. It is safe for concurrent use.
type Forwarder struct {
	consensus *consensus.Consensus
	self      string // the server ID
	streams   *leaderStreams
}

// NewForwarder returns the Forwarder of the member with the server ID self.
func NewForwarder(c *consensus.Consensus, self string) *Forwarder {
	streams := &leaderStreams{consensus: c, streams: make(map[streamKey]*leaderStream)}
	return &Forwarder{consensus: c, self: self, streams: streams}
}

// Close ends the streams to leaders.
func (f *Forwarder) Close() { f.streams.close() }

// Call sends a call to the leader and waits for the response. The outcome of a write is unknown once
// the request may have reached the leader, and "not done" before. If another member becomes leader, the
// call ends: a deposed leader may never answer it. It also ends if this member can no longer connect to the leader.
func (f *Forwarder) Call(ctx context.Context, method string, req, resp proto.Message) error {
	leader, ctx, cancel := f.consensus.LeaderCall(ctx)
	defer cancel()
	if leader.ID == "" || leader.ID == f.self || Forwarded(ctx) {
		return f.consensus.NotLeader()
	}
	sent, err := f.streams.send(ctx, leader, method, req, resp)
	switch {
	case err == nil:
		f.consensus.LeaderAnswered()
		return nil
	case errors.Is(context.Cause(ctx), kverr.ErrLostConnection) && kverr.FromStatus(err).Is(kverr.ErrCanceled):
		return f.fromLeader(kverr.ToStatus(kverr.ErrLostConnection), leader.Name(), sent)
	case !errors.Is(context.Cause(ctx), kverr.ErrLostLeadership):
		return f.fromLeader(err, leader.Name(), sent)
	case !sent:
		return f.consensus.NotLeader()
	case kverr.FromStatus(err).Outcome == kverr.NotDone:
		return f.fromLeader(err, leader.Name(), true)
	default:
		return kverr.ErrLostLeadership
	}
}

// fromLeader translates the error of a forwarded call. sent says whether the request may have reached the
// leader.
func (f *Forwarder) fromLeader(err error, leader string, sent bool) error {
	e := kverr.FromStatus(err)
	switch {
	case errors.Is(e, kverr.ErrClusterMismatch) && e.Advice != "":
		// The leader itself refuses, and says why. A node of another cluster gives no advice on its Raft port.
		return kverr.ErrNoLeader.Withf("the leader refuses: %s", e.Text).WithAdvice("`kv health` says what to do.")
	case errors.Is(e, kverr.ErrWrongReceiver), errors.Is(e, kverr.ErrClusterMismatch), errors.Is(e, kverr.ErrNotKV):
		// The client must not conclude that this member's address is wrong.
		return kverr.ErrNoLeader.Withf("another program answers at the address of the leader %q", leader).WithCause(e)
	case sent || e.Outcome == kverr.NotDone:
		return e
	case errors.Is(e, kverr.ErrTimeout), errors.Is(e, kverr.ErrCanceled):
		return e.Withf("the call ended before it was forwarded to the leader").WithOutcome(kverr.NotDone)
	default:
		// The leader has probably died. The client has reached this member, and should wait for the next leader.
		return kverr.ErrNoLeader.Withf("member %q cannot reach the leader %q", consensus.Name(f.self), leader)
	}
}
