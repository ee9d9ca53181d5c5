package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// RequestVote requests a vote.
func (r *Replicator) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return r.RequestVoteWhile(id, target, args, resp, func(error) bool { return false })
}

// RequestVoteWhile requests a vote, and repeats a request that has failed as long as wanted reports true.
func (r *Replicator) RequestVoteWhile(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
	wanted func(error) bool,
) error {
	r.tally.asked(args, args.Term, false)
	if err := r.maySend("request vote", id); err != nil {
		return err
	}
	answered := r.cfg.Observer.VoteRequested(VoteRequest{
		Peer: id, Transfer: args.LeadershipTransfer, Term: args.Term, LastIndex: args.LastLogIndex, LastTerm: args.LastLogTerm,
	})
	out, err := r.sendVoteRequest(id, target, args)
	answered(VoteAnswer{Granted: out.GetGranted(), Term: out.GetTerm(), Err: err})
	for err != nil && wanted(err) {
		out, err = r.sendVoteRequest(id, target, args)
		if err == nil {
			answered(VoteAnswer{Granted: out.GetGranted(), Term: out.GetTerm()})
		}
	}
	if err != nil {
		return err
	}
	*resp = voteResponseFromProto(out)
	r.tally.answered(args, id, resp.Granted)
	r.observeTerm(id, resp.Term)
	return nil
}

// sendVoteRequest sends one request. Meanwhile it prepares the link to the voter, which can take a round trip. On a
// slow network, a new leader that began with that would lose its lease before its first heartbeat is answered.
func (r *Replicator) sendVoteRequest(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
) (*kvv1.RequestVoteResponse, error) {
	r.spawn(func() { _, _ = r.network.Link(id, target, 0) }) // after an error the first heartbeat tries again
	out, err := r.network.RequestVote(id, target, voteRequestToProto(args))
	if err == nil {
		err = r.checkTerm(out.GetTerm())
	}
	return out, err
}

// HandleVote answers a request for a vote.
func (r *Replicator) HandleVote(ctx context.Context, in *kvv1.RequestVoteRequest) (*kvv1.RequestVoteResponse, error) {
	if err := r.checkTerm(in.GetTerm()); err != nil {
		return nil, err
	}
	req := voteRequestFromProto(in)
	answered := r.observeVoteRequest(VoteRequest{
		Incoming: true, Peer: raft.ServerID(req.ID), Transfer: req.LeadershipTransfer, Term: req.Term, LastIndex: req.LastLogIndex, LastTerm: req.LastLogTerm,
	})
	// Raft stores its vote as these bytes, and grants it again to a candidate with the same. An address alone would give
	// two votes in a term to members that have swapped theirs.
	req.Addr = fmt.Appendf(nil, "%s %s", req.ID, req.Addr)
	req.ID = []byte(r.member.Candidate(string(req.ID), req.LastLogIndex, req.LastLogTerm))
	lastIndex, lastTerm := r.cfg.LastEntry()
	resp, err := r.deliver[raft.RequestVoteResponse](ctx, req, nil, nil)
	if err != nil {
		answered(VoteAnswer{Err: err})
		return nil, err
	}
	out := voteResponseToProto(resp)
	refusal := answered(VoteAnswer{Granted: resp.Granted, Term: resp.Term})
	out.Reason = refusal.Reason
	if resp.Granted || refusal.LogBehind {
		out.LastLogIndex, out.LastLogTerm = lastIndex, lastTerm
	}
	return out, nil
}

// EncodePeer returns addr as bytes.
func (r *Replicator) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }

// DecodePeer is the inverse of EncodePeer. It drops the ID that HandleVote puts before an address.
func (r *Replicator) DecodePeer(addr []byte) raft.ServerAddress {
	return raft.ServerAddress(addr[bytes.IndexByte(addr, ' ')+1:])
}

// RequestPreVote asks whether a vote would be granted.
func (r *Replicator) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	r.tally.asked(args, args.Term, true)
	if err := r.maySend("request pre-vote", id); err != nil {
		return err
	}
	answered := r.cfg.Observer.VoteRequested(VoteRequest{Pre: true, Peer: id, Term: args.Term, LastIndex: args.LastLogIndex, LastTerm: args.LastLogTerm})
	out, err := r.network.RequestPreVote(id, target, preVoteRequestToProto(args))
	if err == nil {
		err = r.checkTerm(out.GetTerm())
	}
	answered(VoteAnswer{Granted: out.GetGranted(), Term: out.GetTerm(), Err: err})
	if err != nil {
		return neverGrant(err)
	}
	*resp = preVoteResponseFromProto(out)
	r.tally.answered(args, id, resp.Granted)
	if resp.Term > args.Term { // an equal one may be our own, which the voter repeats
		r.observeTerm(id, resp.Term)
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

// HandlePreVote answers a request for a pre-vote.
func (r *Replicator) HandlePreVote(ctx context.Context, in *kvv1.RequestPreVoteRequest) (*kvv1.RequestPreVoteResponse, error) {
	if err := r.checkTerm(in.GetTerm()); err != nil {
		return nil, err
	}
	req := preVoteRequestFromProto(in)
	rival := raft.ServerID(req.ID)
	answered := r.observeVoteRequest(VoteRequest{
		Pre: true, Incoming: true, Peer: rival, Term: req.Term, LastIndex: req.LastLogIndex, LastTerm: req.LastLogTerm,
	})
	req.ID = []byte(r.member.Candidate(string(req.ID), req.LastLogIndex, req.LastLogTerm))
	lastIndex, lastTerm := r.cfg.LastEntry()
	resp, err := r.deliver[raft.RequestPreVoteResponse](ctx, req, nil, nil)
	if err != nil {
		answered(VoteAnswer{Err: err})
		return nil, err
	}
	withheld := resp.Granted && r.cfg.Electing(rival)
	if withheld {
		resp.Granted = false
	}
	out := preVoteResponseToProto(resp)
	refusal := answered(VoteAnswer{Granted: resp.Granted, Term: resp.Term})
	if withheld {
		refusal = Refusal{Reason: fmt.Sprintf("I am waiting for the result of the election in term %d", r.Term())}
	}
	out.Reason = refusal.Reason
	if resp.Granted || refusal.LogBehind {
		out.LastLogIndex, out.LastLogTerm = lastIndex, lastTerm
	}
	return out, nil
}

// TimeoutNow asks a follower to start an election.
func (r *Replicator) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	request := &campaignRequest{to: id, term: r.Term()}
	earlier := r.asked.Swap(request) // before the call, which Raft does not wait for
	out, err := r.network.TimeoutNow(id, target, &kvv1.TimeoutNowRequest{Caller: callerToProto(args.RPCHeader)})
	if errors.Is(err, ErrNotSent) {
		r.asked.CompareAndSwap(request, earlier)
	}
	if err != nil {
		return err
	}
	*resp = raft.TimeoutNowResponse{RPCHeader: callerFromProto(out.GetCaller())}
	return nil
}

// HandleTimeoutNow has Raft start the election that the leader asks for.
func (r *Replicator) HandleTimeoutNow(ctx context.Context, in *kvv1.TimeoutNowRequest) (*kvv1.TimeoutNowResponse, error) {
	if !r.member.Votes() { // the request was delayed beyond a demotion, and Raft would campaign all the same
		return nil, kverr.ErrNotVoter
	}
	req := &raft.TimeoutNowRequest{RPCHeader: callerFromProto(in.GetCaller())}
	r.cfg.Observer.TimeoutNow(raft.ServerID(req.ID))
	resp, err := r.deliver[raft.TimeoutNowResponse](ctx, req, nil, nil)
	if err != nil {
		return nil, err
	}
	return &kvv1.TimeoutNowResponse{Caller: callerToProto(resp.RPCHeader)}, nil
}

// Campaign makes Raft start an election at once, as if the leader had asked for it. It returns when Raft has the request,
// or with ErrNotVoter, or the error of ctx or Member.DiskError.
func (r *Replicator) Campaign(ctx context.Context) error {
	if !r.member.Votes() {
		return kverr.ErrNotVoter
	}
	if err := r.member.DiskError(); err != nil {
		return fmt.Errorf("start election: %w", err)
	}
	_, err := r.deliver[raft.TimeoutNowResponse](ctx, &raft.TimeoutNowRequest{RPCHeader: r.header()}, nil, nil)
	return err
}
