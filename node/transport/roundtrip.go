package transport

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc/connectivity"

	"kv/node/portcheck"
	kvv1 "kv/proto/kv/v1"
)

// askAgainAfter is the time between the calls of RoundTrip. One lost message must not pass for a broken link.
const askAgainAfter = 300 * time.Millisecond

// RoundTrip returns how long a member takes to answer at its Raft port. The call is Identify, which Raft never sees,
// and which waits for no disk. It has a new connection, because gRPC pauses before it opens a broken one again.
// The error says in a few words why the member has not answered.
func (t *Transport) RoundTrip(ctx context.Context, id raft.ServerID) (time.Duration, error) {
	if t.cfg.checkSuspended() != nil || t.cfg.Clock.Paused() {
		return 0, portcheck.ErrNotTried
	}
	p := &peer{address: t.Address(id)}
	conn, err := t.peers.dial(id, p, portcheck.ConnectWait)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	if !conn.awaitAttempt(ctx) {
		return 0, portcheck.NoAnswer(portcheck.ConnectWait)
	}
	took, err := conn.timeIdentify(ctx, id)
	failure := p.failure.Load()
	switch {
	case t.cfg.Clock.Paused():
		return 0, portcheck.ErrNotTried
	case err != nil && failure != nil:
		return 0, errors.New(failure.reason)
	}
	return took, err
}

// awaitAttempt opens the connection, and reports whether that has succeeded or failed in time.
func (c *peerConn) awaitAttempt(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, portcheck.ConnectWait)
	defer cancel()
	c.Connect()
	for {
		state := c.GetState()
		if state == connectivity.Ready || state == connectivity.TransientFailure {
			return true
		}
		if !c.WaitForStateChange(ctx, state) {
			return false
		}
	}
}

// timeIdentify calls Identify again and again, and returns the result of the first call that ends.
func (c *peerConn) timeIdentify(ctx context.Context, id raft.ServerID) (time.Duration, error) {
	type result struct {
		took time.Duration
		err  error
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, timeout := make(chan result, 1), time.After(portcheck.AnswerWait)
	for {
		calls.Go(func() {
			began := time.Now()
			err := c.expectMember(ctx, id)
			select {
			case results <- result{time.Since(began), err}:
			default:
			}
		})
		select {
		case r := <-results:
			return r.took, r.err
		case <-timeout:
			return 0, portcheck.NoAnswer(portcheck.AnswerWait)
		case <-time.After(askAgainAfter):
		}
	}
}

// expectMember returns an error unless a certain member answers on the connection.
func (c *peerConn) expectMember(ctx context.Context, id raft.ServerID) error {
	resp, err := kvv1.NewRaftClient(c).Identify(ctx, new(kvv1.IdentifyRequest))
	if err != nil {
		return betweenNodes(err)
	}
	if resp.GetMember() != string(id) {
		return portcheck.OtherNode(nameOf(raft.ServerID(resp.GetMember())))
	}
	return nil
}
