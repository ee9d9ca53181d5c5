package transport

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"kv/node/replication"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Confirm asks a node for its current term. Without a connection it fails at once, as do the calls below. Their errors
// are entries of kverr, kverr.ErrStopping after Close.
func (t *Transport) Confirm(ctx context.Context, id raft.ServerID, addr raft.ServerAddress, term uint64) (*kvv1.ConfirmResponse, error) {
	c := call{name: "confirm", id: id, target: addr, timeout: t.cfg.ElectionTimeout}
	p, err := t.peers.get(id, addr)
	if err != nil {
		return nil, fmt.Errorf("%s to %s: %w", c.name, c.id, notConnected(err))
	}
	return p.confirms.call(ctx, t.calls.context(), p.pooled, c, &kvv1.ConfirmRequest{Term: term})
}

// Poll is Confirm for a member that may soon ask for votes, with a request that takes time to answer. It waits for a
// connection. It also opens the connection for votes, because on a slow link that takes longer than an election may.
func (t *Transport) Poll(
	ctx context.Context, id raft.ServerID, addr raft.ServerAddress, req *kvv1.ConfirmRequest, timeout time.Duration,
) (*kvv1.ConfirmResponse, error) {
	c := call{name: "poll", id: id, target: addr, timeout: timeout, wait: true}
	p, err := t.peers.get(id, addr)
	if err != nil {
		return nil, fmt.Errorf("%s to %s: %w", c.name, c.id, notConnected(err))
	}
	p.control.Connect()
	return p.confirms.call(ctx, t.calls.context(), p.pooled, c, req)
}

// Ping returns nil if a member answers on the connection of heartbeats and of ReadIndex.
func (t *Transport) Ping(ctx context.Context, id raft.ServerID, addr raft.ServerAddress) error {
	p, err := t.peers.get(id, addr)
	if err != nil {
		return notConnected(err)
	}
	return p.pooled.expectMember(ctx, id)
}

// PingConn is Ping for the connection of Conn.
func (t *Transport) PingConn(ctx context.Context, id raft.ServerID, addr raft.ServerAddress) error {
	p, err := t.peers.get(id, addr)
	if err != nil {
		return notConnected(err)
	}
	return p.control.expectMember(ctx, id)
}

// Announce makes one call to a node, which thereby admits this process. The answer does not matter. The call has a
// connection of its own, because one of the usual connections would stay open for minutes, or keep dialing a dead node.
// The node may have been removed while this one was down.
func (t *Transport) Announce(ctx context.Context, id raft.ServerID, addr raft.ServerAddress) {
	if t.cfg.checkSuspended() != nil {
		return
	}
	p := &peer{address: t.contacts.address(id, addr), mayBeGone: true}
	conn, err := t.peers.dial(id, p, t.cfg.deadAfter())
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := t.cfg.Clock.WithTimeout(ctx, t.cfg.ElectionTimeout)
	defer cancel()
	stream, err := kvv1.NewRaftClient(conn).Confirm(ctx)
	if err != nil {
		return
	}
	_ = stream.Send(&kvv1.ConfirmRequest{Term: t.replicator.Term()}) // Recv fails if this has failed
	_, _ = stream.Recv()
}

// Join sends a member's own request to join, or to record its addresses, to the leader.
func (t *Transport) Join(ctx context.Context, id raft.ServerID, addr raft.ServerAddress, req *kvv1.JoinRequest) (*kvv1.JoinResponse, error) {
	c := call{name: "join", id: id, target: addr}
	p, err := t.peers.get(id, addr)
	if err != nil {
		return nil, fmt.Errorf("%s to %s: %w", c.name, c.id, notConnected(err))
	}
	resp, err := kvv1.NewRaftClient(p.control).Join(ctx, req)
	if err != nil {
		return nil, t.refused(callError(ctx, c, err))
	}
	return resp, nil
}

// Removed tells a node that the cluster has removed it. The call has a connection of its own, because the usual ones
// are not opened again for a former member.
func (t *Transport) Removed(ctx context.Context, id raft.ServerID, addr raft.ServerAddress, req *kvv1.RemovedRequest) (*kvv1.RemovedResponse, error) {
	c := call{name: "removed", id: id, target: t.contacts.address(id, addr)}
	conn, err := t.peers.dialRemoved(id, c.target)
	if err != nil {
		return nil, fmt.Errorf("%s to %s: %w", c.name, c.id, notConnected(err))
	}
	defer func() { _ = conn.Close() }()
	// Transport.Close must end the call, but closes only the connections in t.peers.
	defer context.AfterFunc(t.calls.context(), func() { _ = conn.Close() })()
	resp, err := kvv1.NewRaftClient(conn).Removed(ctx, req)
	if err != nil {
		return nil, t.refused(callError(ctx, c, err))
	}
	return resp, nil
}

// Conn returns the connection to a node for the services of its Config.Register. The transport owns it and closes it
// when the node's address changes, so the caller must not keep it. Errors come with its calls.
func (t *Transport) Conn(id raft.ServerID, addr raft.ServerAddress) grpc.ClientConnInterface {
	p, err := t.peers.get(id, addr)
	if err != nil {
		return failedConn{notConnected(err)}
	}
	return p.control
}

// Join asks the node at addr to add the sender to its cluster. It is for a node without a cluster, which has no
// Transport. Without a connection it fails at once. Errors are entries of kverr.
func Join(ctx context.Context, addr string, req *kvv1.JoinRequest, opts ...grpc.DialOption) (*kvv1.JoinResponse, error) {
	c := call{name: "join", id: "a member", target: raft.ServerAddress(addr)}
	conn, err := newConn(addr, 2*defaultBytes, opts)
	if err != nil {
		return nil, kverr.ErrInvalid.WithCause(err)
	}
	defer func() { _ = conn.Close() }()
	from := req.GetMember().GetName() + "@" + req.GetMember().GetIncarnation()
	if !printable(from) {
		return nil, kverr.ErrInvalid.Withf("node id %q is not printable ASCII", from)
	}
	resp, err := kvv1.NewRaftClient(conn).Join(metadata.AppendToOutgoingContext(ctx, keyFrom, from), req)
	if err != nil {
		return nil, callError(ctx, c, err)
	}
	return resp, nil
}

// Probe returns nil if a member of a cluster answers at addr. It is for a member that does not run, and so has no
// Transport.
func Probe(ctx context.Context, addr, clusterID, from string, opts ...grpc.DialOption) error {
	conn, err := newConn(addr, defaultBytes, opts)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	ctx = metadata.AppendToOutgoingContext(ctx, keyCluster, clusterID, keyFrom, from)
	_, err = kvv1.NewRaftClient(conn).Identify(ctx, new(kvv1.IdentifyRequest))
	return err
}

// call describes an outgoing call.
type call struct {
	name    string // for errors
	id      raft.ServerID
	target  raft.ServerAddress
	timeout time.Duration
	wait    bool // for a connection, instead of failing at once
	// withHeartbeats lets invoke use the connection of the heartbeats, which a leader always has open.
	withHeartbeats bool

	mark *kverr.SentMark // that invoke sets; nil for none
}

// invoke makes one of Raft's unary calls, within c.timeout.
func (t *Transport) invoke[Req, Resp any](
	c call, method func(kvv1.RaftClient, context.Context, Req, ...grpc.CallOption) (Resp, error), req Req,
) (Resp, error) {
	var none Resp
	p, err := t.reach(c)
	if err != nil {
		return none, err
	}
	ctx, cancel := t.cfg.Clock.WithTimeout(t.calls.context(), c.timeout)
	defer cancel()
	conn := p.control
	if c.withHeartbeats {
		conn = p.pooled
	}
	resp, err := method(kvv1.NewRaftClient(conn), c.mark.In(ctx), req, grpc.WaitForReady(c.wait))
	if err != nil {
		return none, t.refused(callError(ctx, c, err))
	}
	return resp, nil
}

// refused returns the error of a call, and reports it if another process runs as this member. Calls on streams need not:
// a member that is refused there loses its leader or its leadership, and requests votes.
func (t *Transport) refused(err error) error {
	if errors.Is(err, kverr.ErrDuplicate) {
		t.cfg.Duplicate(err)
	}
	return err
}

// callError makes a readable error of the dictionary from what gRPC returned for a call with the context ctx.
func callError(ctx context.Context, c call, err error) error {
	cause := context.Cause(ctx)
	switch {
	case errors.Is(cause, errCanceled), errors.Is(cause, replication.ErrSnapshotStalled), errors.Is(cause, raft.ErrTransportShutdown):
		return fmt.Errorf("%s to %s at %s: %w", c.name, c.id, c.target, cause) // says more than gRPC's "canceled"
	case errors.Is(cause, context.DeadlineExceeded) && status.Code(err) == codes.Canceled:
		err = status.FromContextError(cause).Err() // Config.Clock cancels instead
	}
	return fmt.Errorf("%s to %s at %s: %w", c.name, c.id, c.target, betweenNodes(err))
}

// betweenNodes is kverr.FromStatus with texts for a log: those of the dictionary address a client that waits for its
// write.
func betweenNodes(err error) *kverr.Error {
	e := kverr.FromStatus(err)
	switch code := status.Code(err); {
	case code == codes.DeadlineExceeded: // whichever side noticed it first
		return e.Withf("no answer in time")
	case len(status.Convert(err).Details()) > 0:
		return e
	case code == codes.Unavailable:
		return e.Withf("cannot connect")
	case code == codes.Unimplemented:
		return e.Withf("the server is not the raft port of a kv node")
	default:
		return e
	}
}
