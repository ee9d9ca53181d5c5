package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
)

// Consumer returns the channel on which Raft receives the requests of other nodes. It is never closed.
func (t *Transport) Consumer() <-chan raft.RPC { return t.requests }

// LocalAddr returns Config.Advertise.
func (t *Transport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(t.cfg.Advertise) }

// EncodePeer returns addr as bytes.
func (t *Transport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }

// DecodePeer is the inverse of EncodePeer. It drops the ID that precedes the address in a request for a vote.
func (t *Transport) DecodePeer(addr []byte) raft.ServerAddress {
	return raft.ServerAddress(addr[bytes.IndexByte(addr, ' ')+1:])
}

// SetHeartbeatHandler does nothing, so that heartbeats take the way of all requests. Raft's handler races its main loop,
// and two values could be committed at one index: https://github.com/hashicorp/raft/issues/695.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// RequestVote requests a vote, within Config.ElectionTimeout.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	c := call{name: "request vote", id: id, target: target, timeout: t.cfg.ElectionTimeout}
	if err := t.gate(c); err != nil {
		return err
	}
	answered := t.cfg.Observer.VoteRequested(VoteRequest{Peer: id, Transfer: args.LeadershipTransfer, Term: args.Term, LastIndex: args.LastLogIndex, LastTerm: args.LastLogTerm})
	out, err := invoke(t, c, kvv1.RaftClient.RequestVote, voteRequestToProto(args))
	if err == nil {
		err = t.checkTerm(out.GetTerm())
	}
	answered(VoteAnswer{Granted: out.GetGranted(), Term: out.GetTerm(), Err: err})
	if err != nil {
		return err
	}
	*resp = voteResponseFromProto(out)
	t.observeTerm(id, resp.Term)
	return nil
}

// RequestPreVote asks whether a vote would be granted, within Config.ElectionTimeout.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	c := call{name: "request pre-vote", id: id, target: target, timeout: t.cfg.ElectionTimeout}
	if err := t.gate(c); err != nil {
		return err
	}
	answered := t.cfg.Observer.VoteRequested(VoteRequest{Pre: true, Peer: id, Term: args.Term, LastIndex: args.LastLogIndex, LastTerm: args.LastLogTerm})
	out, err := invoke(t, c, kvv1.RaftClient.RequestPreVote, preVoteRequestToProto(args))
	if err == nil {
		err = t.checkTerm(out.GetTerm())
	}
	answered(VoteAnswer{Granted: out.GetGranted(), Term: out.GetTerm(), Err: err})
	if err != nil {
		return neverGrant(err)
	}
	*resp = preVoteResponseFromProto(out)
	if resp.Term > args.Term { // an equal one may be our own, which the voter repeats
		t.observeTerm(id, resp.Term)
	}
	return nil
}

// unexpectedCommand is the text by which Raft recognizes a peer without pre-votes, whose error it then counts as a
// granted one: https://github.com/hashicorp/raft/blob/v1.8.0/raft.go#L2107.
const unexpectedCommand = "unexpected command"

// neverGrant replaces an error that Raft would count as a granted pre-vote. Every kv node knows pre-votes.
func neverGrant(err error) error {
	if strings.Contains(err.Error(), unexpectedCommand) {
		return errors.New("request pre-vote: the peer returned an error that raft would count as a granted vote")
	}
	return err
}

// TimeoutNow asks a follower to start an election, within Config.ElectionTimeout.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	c := call{name: "timeout now", id: id, target: target, timeout: t.cfg.ElectionTimeout}
	out, err := invoke(t, c, kvv1.RaftClient.TimeoutNow, &kvv1.TimeoutNowRequest{Caller: callerToProto(args.RPCHeader)})
	if err != nil {
		return err
	}
	*resp = raft.TimeoutNowResponse{RPCHeader: callerFromProto(out.GetCaller())}
	return nil
}

// Campaign makes the local Raft start an election at once, as if the leader had asked for it. It returns when Raft has
// the request, or with the error of ctx or Config.Gate.
func (t *Transport) Campaign(ctx context.Context) error {
	if err := t.gate(call{name: "start election"}); err != nil {
		return err
	}
	_, err := deliver[raft.TimeoutNowResponse](ctx, t, &raft.TimeoutNowRequest{RPCHeader: t.header()}, nil, nil)
	return err
}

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

// ReadIndex asks the leader for an index at which a linearizable read may be served. It tells this node's term.
func (t *Transport) ReadIndex(ctx context.Context, id raft.ServerID, addr raft.ServerAddress) (*kvv1.ReadIndexResponse, error) {
	term, _ := t.cfg.Leader()
	return ask(ctx, t, call{name: "read index", id: id, target: addr}, kvv1.RaftClient.ReadIndex, &kvv1.ReadIndexRequest{Term: term})
}

// Join sends a member's own request to join, or to record its addresses, to the leader.
func (t *Transport) Join(ctx context.Context, id raft.ServerID, addr raft.ServerAddress, req *kvv1.JoinRequest) (*kvv1.JoinResponse, error) {
	return ask(ctx, t, call{name: "join", id: id, target: addr}, kvv1.RaftClient.Join, req)
}

// Removed tells a node that the cluster has removed it.
func (t *Transport) Removed(ctx context.Context, id raft.ServerID, addr raft.ServerAddress, req *kvv1.RemovedRequest) (*kvv1.RemovedResponse, error) {
	return ask(ctx, t, call{name: "removed", id: id, target: addr}, kvv1.RaftClient.Removed, req)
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
}

// gate returns an error if the call must not be sent; see Config.Gate.
func (t *Transport) gate(c call) error {
	if err := t.cfg.Gate(); err != nil {
		return fmt.Errorf("%s to %s not sent: %w", c.name, c.id, err)
	}
	return nil
}

// invoke makes one of Raft's unary calls, within c.timeout.
func invoke[Req, Resp any](t *Transport, c call, method func(kvv1.RaftClient, context.Context, Req, ...grpc.CallOption) (Resp, error), req Req) (Resp, error) {
	var none Resp
	p, err := t.peers.get(c.id, c.target)
	if err != nil {
		return none, err
	}
	ctx, cancel := t.cfg.Clock.WithTimeout(t.calls.context(), c.timeout)
	defer cancel()
	resp, err := method(kvv1.NewRaftClient(p.control), ctx, req, grpc.WaitForReady(c.wait))
	if err != nil {
		return none, t.refused(callError(ctx, c, err))
	}
	return resp, nil
}

// ask makes one of the node's own calls, in the caller's context.
func ask[Req, Resp any](ctx context.Context, t *Transport, c call, method func(kvv1.RaftClient, context.Context, Req, ...grpc.CallOption) (Resp, error), req Req) (Resp, error) {
	var none Resp
	p, err := t.peers.get(c.id, c.target)
	if err != nil {
		return none, fmt.Errorf("%s to %s: %w", c.name, c.id, notConnected(err))
	}
	resp, err := method(kvv1.NewRaftClient(p.control), ctx, req)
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
	case errors.Is(cause, errCanceled), errors.Is(cause, errSnapshotStalled), errors.Is(cause, raft.ErrTransportShutdown):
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
