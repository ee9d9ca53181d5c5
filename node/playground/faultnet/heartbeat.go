package faultnet

import (
	"context"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// detachedTimeout bounds a heartbeat whose sender does not wait for it.
const detachedTimeout = 5 * time.Second

// heartbeat makes the call of a heartbeat. While the clock is paused, the leader's lease has to
// last, and it depends on the responses to heartbeats. So the sender gets a successful response at
// once. The heartbeat itself stays in flight and has its effect on the receiver. At most one such
// heartbeat is in flight on a link.
func (c *call) heartbeat(ctx context.Context, req *kvv1.AppendEntriesRequest, reply *kvv1.AppendEntriesResponse) error {
	c.beganBeforeHold = !c.n.holds(c.to, c.from)
	paused, changed := c.n.clock.State()
	if paused && !c.detach() {
		succeed(req, reply)
		return nil
	}
	detached, cancel := c.n.clock.WithTimeout(context.WithoutCancel(ctx), detachedTimeout)
	response, done := new(kvv1.AppendEntriesResponse), make(chan error, 1)
	if !c.n.spawn(func() {
		defer cancel()
		defer c.ended()
		defer context.AfterFunc(c.n.ctx, cancel)()
		done <- c.run(detached, req, response)
	}) {
		cancel()
		return c.run(ctx, req, reply)
	}
	for !paused {
		select {
		case err := <-done:
			proto.Merge(reply, response)
			return err
		case <-ctx.Done():
			cancel()
			return status.FromContextError(ctx.Err()).Err()
		case <-changed:
			paused, changed = c.n.clock.State()
		}
	}
	c.detach()
	succeed(req, reply)
	return nil
}

// holds reports whether a link holds its messages.
func (n *Network) holds(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.link(from, to).held
}

// passHold delivers the response to a heartbeat if a hold has begun after the request had passed. Otherwise a hold
// would begin with a held heartbeat or with a held response, by chance, and a lesson could not say what to deliver.
func (n *Network) passHold(request, response *pending) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if response.State == Held && (request == nil || !request.wasHeld) {
		n.deliver(response)
	}
}

// succeed fills in the response of a follower that accepts the heartbeat.
func succeed(req *kvv1.AppendEntriesRequest, reply *kvv1.AppendEntriesResponse) {
	reply.Term, reply.Success = req.GetTerm(), true
}

// detach makes this the detached heartbeat of its link. It reports false if there is another one, or if this one has
// ended meanwhile.
func (c *call) detach() bool {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	l := c.n.link(c.from, c.to)
	if l.heartbeat == nil && !c.hasEnded {
		l.heartbeat = c
	}
	return l.heartbeat == c
}

// ended allows the next detached heartbeat.
func (c *call) ended() {
	c.n.mu.Lock()
	defer c.n.mu.Unlock()
	c.hasEnded = true
	if l := c.n.link(c.from, c.to); l.heartbeat == c {
		l.heartbeat = nil
	}
}
