package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The Handle methods take a message of another member, whose sender the network has checked, and return Raft's answer.

// Consumer returns the channel on which Raft receives the requests of other members. It is never closed.
func (r *Replicator) Consumer() <-chan raft.RPC { return r.requests }

// HandleAppend answers an AppendEntries.
func (r *Replicator) HandleAppend(ctx context.Context, in *kvv1.AppendEntriesRequest) (*kvv1.AppendEntriesResponse, error) {
	if err := r.checkAppend(in); err != nil {
		return nil, err
	}
	if err := r.cfg.Guard.CheckAppend(in); err != nil {
		return nil, err
	}
	req := appendRequestFromProto(in)
	// The leader's commit index says something about the entries up to the last one in the message, where the logs are
	// known to match. Raft would commit whatever its log has after them.
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
	leader := raft.ServerID(req.ID)
	r.observeTerm(leader, req.Term)
	if n := len(req.Entries); n > 0 {
		r.cfg.Observer.EntriesReceived(leader, req.Entries[0].Index, req.Entries[n-1].Index)
		if err := r.lockLog(ctx); err != nil {
			return nil, err
		}
		defer r.unlockLog()
	}
	var busy func() *raft.AppendEntriesResponse
	if isHeartbeat(req) {
		r.noteHeartbeat(req, in.GetLeaderAppliedIndex())
		busy = func() *raft.AppendEntriesResponse { return r.answerForRaft(req) }
	}
	r.member.Received(req)
	resp, err := r.deliver(ctx, req, nil, busy)
	if err != nil {
		return nil, err
	}
	out := appendResponseToProto(resp)
	out.AppliedIndex = r.member.Applied()
	if !resp.Success {
		out.Reason = r.explainAppend(req, resp)
	}
	return out, nil
}

// explainAppend returns why Raft has refused an append, "" if that is not known.
func (r *Replicator) explainAppend(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) string {
	if resp.Term > req.Term {
		return HigherTerm(resp.Term)
	}
	if !resp.NoRetryBackoff || r.cfg.Log == nil { // Raft sets it if the entry before the new ones does not match
		return ""
	}
	var own raft.Log
	switch err := r.cfg.Log.GetLog(req.PrevLogEntry, &own); {
	case req.PrevLogEntry > resp.LastLog, errors.Is(err, raft.ErrLogNotFound):
		return fmt.Sprintf("I have no entry at index %d", req.PrevLogEntry)
	case err == nil && own.Term != req.PrevLogTerm:
		return fmt.Sprintf("my entry %d has term %d, not %d", req.PrevLogEntry, own.Term, req.PrevLogTerm)
	default:
		return "" // the log has changed since
	}
}

// HigherTerm is the reason of a member in a term for refusing any request of an earlier one.
func HigherTerm(term uint64) string { return fmt.Sprintf("my term %d is higher", term) }

// lockLog waits, unless ctx ends, until no other message may add to the log: an append with entries, or a snapshot from
// the look at the log until its installation.
func (r *Replicator) lockLog(ctx context.Context) error {
	select {
	case r.logTurn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (r *Replicator) unlockLog() { <-r.logTurn }

// deliver passes a request to Raft's main loop and waits for the answer, until ctx ends or the replicator stops. If Raft has
// not answered after Timeouts.Busy, the result of busy is the answer, unless busy or its result is nil.
//
// Raft never receives a request that it had not taken when deliver returned.
func (r *Replicator) deliver[Resp any](ctx context.Context, req any, data io.Reader, busy func() *Resp) (*Resp, error) {
	answers := make(chan raft.RPCResponse, 1) // buffered, so that Raft never waits
	requests := r.requests                    // nil once Raft has taken the request
	var busyCh <-chan time.Time
	if busy != nil {
		timer := time.NewTimer(r.Timeouts.Busy)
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
		case <-r.stopped:
			return nil, kverr.ErrStopping.WithCause(raft.ErrTransportShutdown)
		}
	}
}
