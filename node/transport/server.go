package transport

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"kv/node/connlimit"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

const (
	// maxStreams bounds the calls on one connection. It leaves room for Raft's calls beside forwarded client calls, which
	// have lower limits of their own.
	maxStreams = 32_768
	// handshakeTimeout bounds how long a client may take to speak HTTP/2.
	handshakeTimeout = 10 * time.Second
	// maxConns bounds the connections of the port. Each member has up to three.
	maxConns = 512
)

func newServer(t *Transport) *connlimit.Server {
	s := connlimit.NewServer(connlimit.Limits{Conns: maxConns, Logger: t.cfg.Logger}, wire.Codec{}, t.cfg.maxMessageBytes(),
		grpc.ChainUnaryInterceptor(t.admitUnary),
		grpc.ChainStreamInterceptor(t.admitStream),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.StaticStreamWindowSize(window),
		grpc.StaticConnWindowSize(window),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: t.cfg.deadAfter(), Timeout: t.cfg.deadAfter()}),
		grpc.KeepaliveEnforcementPolicy(keepalivePolicy),
		grpc.WaitForHandlers(true),
	)
	kvv1.RegisterRaftServer(s, &service{t: t})
	if t.cfg.Register != nil {
		t.cfg.Register(s)
	}
	return s
}

// service passes Raft's calls to Raft and the others to Config.Handler.
type service struct {
	kvv1.UnimplementedRaftServer
	t *Transport
}

// AppendEntries implements kvv1.RaftServer.
func (s *service) AppendEntries(stream grpc.BidiStreamingServer[kvv1.AppendEntriesRequest, kvv1.AppendEntriesResponse]) error {
	if incoming(stream.Context(), kvv1.PipelineKey) != "" {
		return s.servePipeline(stream)
	}
	return servePooled(s.t, stream, s.appendEntries)
}

func (s *service) appendEntries(ctx context.Context, in *kvv1.AppendEntriesRequest) (*kvv1.AppendEntriesResponse, error) {
	if err := cmp.Or(s.checkSender(ctx, in.GetCaller()), s.t.checkAppend(in)); err != nil {
		return nil, err
	}
	req := appendRequestFromProto(in)
	// The leader's commit index says something about the entries up to the last one in the message, where the logs are
	// known to match. Raft would commit whatever its log has after them.
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
	leader := raft.ServerID(req.ID)
	s.t.observeTerm(leader, req.Term)
	if n := len(req.Entries); n > 0 {
		s.t.cfg.Observer.EntriesReceived(leader, req.Entries[0].Index, req.Entries[n-1].Index)
		if err := s.t.lockLog(ctx); err != nil {
			return nil, err
		}
		defer s.t.unlockLog()
	}
	var busy func() *raft.AppendEntriesResponse
	if isHeartbeat(req) {
		s.t.noteHeartbeat(req)
		busy = func() *raft.AppendEntriesResponse { return s.t.answerForRaft(req) }
	}
	s.t.cfg.Received(req)
	resp, err := deliver(ctx, s.t, req, nil, busy)
	if err != nil {
		return nil, err
	}
	out := appendResponseToProto(resp)
	out.AppliedIndex, out.MaxClusterVersion = s.t.cfg.Applied(), s.t.cfg.MaxClusterVersion
	out.Watched = s.t.cfg.Watched != nil && s.t.cfg.Watched()
	return out, nil
}

// RequestVote implements kvv1.RaftServer.
func (s *service) RequestVote(ctx context.Context, in *kvv1.RequestVoteRequest) (*kvv1.RequestVoteResponse, error) {
	if err := s.checkVote(ctx, in.GetCaller(), in.GetTerm()); err != nil {
		return nil, err
	}
	req := voteRequestFromProto(in)
	answered := s.t.observeVoteRequest(VoteRequest{Incoming: true, Peer: raft.ServerID(req.ID), Transfer: req.LeadershipTransfer, Term: req.Term, LastIndex: req.LastLogIndex, LastTerm: req.LastLogTerm})
	// Raft stores its vote as these bytes, and grants it again to a candidate with the same. An address alone would give
	// two votes in a term to members that have swapped theirs.
	req.Addr = fmt.Appendf(nil, "%s %s", req.ID, req.Addr)
	req.ID = []byte(s.t.cfg.Candidate(string(req.ID), req.LastLogIndex, req.LastLogTerm))
	resp, err := deliver[raft.RequestVoteResponse](ctx, s.t, req, nil, nil)
	if err != nil {
		answered(VoteAnswer{Err: err})
		return nil, kverr.ToStatus(err)
	}
	answered(VoteAnswer{Granted: resp.Granted, Term: resp.Term})
	return voteResponseToProto(resp), nil
}

// RequestPreVote implements kvv1.RaftServer.
func (s *service) RequestPreVote(ctx context.Context, in *kvv1.RequestPreVoteRequest) (*kvv1.RequestPreVoteResponse, error) {
	if err := s.checkVote(ctx, in.GetCaller(), in.GetTerm()); err != nil {
		return nil, err
	}
	req := preVoteRequestFromProto(in)
	answered := s.t.observeVoteRequest(VoteRequest{Pre: true, Incoming: true, Peer: raft.ServerID(req.ID), Term: req.Term, LastIndex: req.LastLogIndex, LastTerm: req.LastLogTerm})
	req.ID = []byte(s.t.cfg.Candidate(string(req.ID), req.LastLogIndex, req.LastLogTerm))
	resp, err := deliver[raft.RequestPreVoteResponse](ctx, s.t, req, nil, nil)
	if err != nil {
		answered(VoteAnswer{Err: err})
		return nil, kverr.ToStatus(err)
	}
	answered(VoteAnswer{Granted: resp.Granted, Term: resp.Term})
	return preVoteResponseToProto(resp), nil
}

// checkSender checks the sender that a message names. On a stream, it may have been removed since the call began.
func (s *service) checkSender(ctx context.Context, c *kvv1.Caller) error {
	return s.t.checkMember(ctx, string(c.GetId()))
}

func (s *service) checkVote(ctx context.Context, candidate *kvv1.Caller, term uint64) error {
	if err := cmp.Or(s.checkSender(ctx, candidate), checkCaller(candidate)); err != nil {
		return kverr.ToStatus(err)
	}
	return kverr.ToStatus(s.t.checkTerm(term))
}

// TimeoutNow implements kvv1.RaftServer.
func (s *service) TimeoutNow(ctx context.Context, in *kvv1.TimeoutNowRequest) (*kvv1.TimeoutNowResponse, error) {
	if err := cmp.Or(s.checkSender(ctx, in.GetCaller()), checkCaller(in.GetCaller())); err != nil {
		return nil, kverr.ToStatus(err)
	}
	req := &raft.TimeoutNowRequest{RPCHeader: callerFromProto(in.GetCaller())}
	s.t.cfg.Observer.TimeoutNow(raft.ServerID(req.ID))
	resp, err := deliver[raft.TimeoutNowResponse](ctx, s.t, req, nil, nil)
	if err != nil {
		return nil, kverr.ToStatus(err)
	}
	return &kvv1.TimeoutNowResponse{Caller: callerToProto(resp.RPCHeader)}, nil
}

// Confirm implements kvv1.RaftServer.
func (s *service) Confirm(stream grpc.BidiStreamingServer[kvv1.ConfirmRequest, kvv1.ConfirmResponse]) error {
	return servePooled(s.t, stream, s.t.cfg.Handler.Confirm)
}

// ReadIndex implements kvv1.RaftServer.
func (s *service) ReadIndex(ctx context.Context, in *kvv1.ReadIndexRequest) (*kvv1.ReadIndexResponse, error) {
	resp, err := s.t.cfg.Handler.ReadIndex(ctx, in)
	if s.t.followers.reads(Caller(ctx), resp.GetIndex()) {
		s.t.wakeCommits()
	}
	return resp, kverr.ToStatus(err)
}

// Join implements kvv1.RaftServer.
func (s *service) Join(ctx context.Context, in *kvv1.JoinRequest) (*kvv1.JoinResponse, error) {
	if err := s.t.checkJoin(ctx, in); err != nil {
		return nil, kverr.ToStatus(err)
	}
	resp, err := s.t.cfg.Handler.Join(ctx, in)
	return resp, kverr.ToStatus(err)
}

// Removed implements kvv1.RaftServer.
func (s *service) Removed(ctx context.Context, in *kvv1.RemovedRequest) (*kvv1.RemovedResponse, error) {
	resp, err := s.t.cfg.Handler.Removed(ctx, in)
	return resp, kverr.ToStatus(err)
}

// lockLog takes Transport.logTurn, unless ctx ends first.
func (t *Transport) lockLog(ctx context.Context) error {
	select {
	case t.logTurn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t *Transport) unlockLog() { <-t.logTurn }

// deliver passes a request to Raft's main loop and waits for the answer, until ctx or the transport ends. If Raft has
// not answered after limits.busy, the result of busy is the answer, unless busy or its result is nil.
//
// Raft never receives a request that it had not taken when deliver returned.
func deliver[Resp any](ctx context.Context, t *Transport, req any, data io.Reader, busy func() *Resp) (*Resp, error) {
	answers := make(chan raft.RPCResponse, 1) // buffered, so that Raft never waits
	requests := t.requests                    // nil once Raft has taken the request
	var busyCh <-chan time.Time
	if busy != nil {
		timer := time.NewTimer(t.limits.busy)
		defer timer.Stop()
		busyCh = timer.C
	}
	for {
		select {
		case requests <- raft.RPC{Command: req, Reader: data, RespChan: answers}:
			requests = nil
		case answer := <-answers:
			if answer.Error != nil {
				return nil, answer.Error
			}
			resp, ok := answer.Response.(*Resp)
			if !ok || resp == nil {
				return nil, fmt.Errorf("raft answered with a %T, not a %T", answer.Response, resp)
			}
			return resp, nil
		case <-busyCh:
			if resp := busy(); resp != nil {
				return resp, nil
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-t.closed:
			return nil, kverr.ErrStopping.WithCause(raft.ErrTransportShutdown)
		}
	}
}
