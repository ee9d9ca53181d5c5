package replication

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
)

// probeBytes bounds an append in stateProbe.
const probeBytes = 64 << 10

// AppendEntriesPipeline returns raft.ErrPipelineReplicationNotSupported. After one failed append the library's pipeline
// would never replicate to that follower again (https://github.com/hashicorp/raft/issues/612), and it delays bursts.
// AppendEntries has a pipeline of its own.
func (r *Replicator) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends a heartbeat, or entries. It may change args.Entries: after a success they end with the last entry
// that the follower has confirmed, and Raft continues after that one.
//
// A heartbeat fails at once without a connection, and after this member has stepped down. Entries wait for a
// connection, and as long as the follower makes progress.
func (r *Replicator) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	// Appends without entries are held back as well: Raft takes their answers for contact with the follower.
	if err := r.maySend("append entries", id); err != nil {
		return err
	}
	f := r.followers.in(args.Term, id)
	if isHeartbeat(args) {
		return r.heartbeat(f, target, args, resp)
	}
	f.callBegan(target)
	if len(args.Entries) > 0 && r.withholds(args.Term) {
		return errWithheld
	}
	ctx := r.network.Context() // that of the whole call, so that its end ends each step
	// After an error Raft would pause for longer and longer, and after an append without entries not at all.
	for r.member.MayLoseVote(id) {
		if !r.leads(args.Term) || !wait.Sleep(ctx, r.cfg.HeartbeatTimeout/200) {
			return raft.ErrLeadershipLost
		}
	}
	f.appendBegan(args.PrevLogEntry)
	if r.cfg.Log != nil && r.member.Address(id) == "" { // Raft would send a member the entry that removes it
		args.Entries = nil
	}
	if err := r.replicate(ctx, f, target, args, resp); err != nil {
		restarted := r.awaitReturn(ctx, f, func() { // a follower that cannot answer may still receive
			if link := f.lastLink(); link != nil {
				r.openPipeline(f, link, args.PrevLogEntry, args.PrevLogTerm)
			}
		})
		if restarted && r.leads(args.Term) && r.member.Address(id) == target {
			return r.AppendEntries(id, target, args, resp) // after an error, Raft may wait for two commit timeouts
		}
		return err
	}
	if resp.Term > args.Term && !r.claimRecord(f) {
		return errMoving
	}
	if resp.Success && len(args.Entries) > 0 && !r.claimRecord(f) {
		// Without entries, Raft records nothing and sends the entries again at once. The sleep slows that loop down.
		args.Entries = nil
		wait.Sleep(ctx, r.cfg.HeartbeatTimeout/200)
	}
	return nil
}

// maySend returns an error while this member must not lead. With a disk that hangs, Raft would still send heartbeats and
// keep its leadership: https://github.com/hashicorp/raft/issues/503.
func (r *Replicator) maySend(message string, to raft.ServerID) error {
	if err := r.member.DiskError(); err != nil {
		return fmt.Errorf("%s to %s not sent: %w", message, to, err)
	}
	return nil
}

// connect returns the link for a call of Raft.
func (r *Replicator) connect(f *follower, target raft.ServerAddress, wait time.Duration) (Link, error) {
	link, err := r.network.Link(f.id, target, wait)
	if err != nil {
		return nil, err
	}
	f.use(link)
	return link, nil
}

func (r *Replicator) heartbeat(f *follower, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	// Raft goes on with its heartbeats until its last append has ended. They would keep the followers from an election.
	if term, _ := r.member.Leader(); term != 0 && !r.leads(args.Term) { // the term is 0 in tests without Raft
		return raft.ErrLeadershipLost
	}
	r.lag.renew()
	link, err := r.connect(f, target, 0)
	if err != nil {
		return err
	}
	in := appendRequestToProto(args)
	in.LeaderAppliedIndex = r.member.Applied()
	out, err := r.beatTwice(f, link, in)
	if err != nil {
		return err
	}
	*resp = appendResponseFromProto(out)
	return nil
}

// beatTwice sends a heartbeat, and a second one if there is no answer after half a heartbeat timeout. It returns the
// answer that comes first.
//
// Raft sends one heartbeat at a time, and the leader steps down after a heartbeat timeout without answers. If the first
// heartbeat was lost, only a second one can be answered in time. If the link is slow, only the first one can.
func (r *Replicator) beatTwice(
	f *follower, link Link, in *kvv1.AppendEntriesRequest,
) (*kvv1.AppendEntriesResponse, error) {
	first, cancelFirst := context.WithCancel(context.Background())
	defer cancelFirst()
	second := make(chan *kvv1.AppendEntriesResponse, 1)
	sendSecond := func() {
		out, err := r.beat(context.Background(), f, link, in)
		if err == nil {
			second <- out
			cancelFirst()
		}
	}
	timer := r.cfg.Clock.AfterFunc(r.cfg.HeartbeatTimeout/2, func() { r.spawn(sendSecond) })
	defer timer.Stop()
	out, err := r.beat(first, f, link, in)
	if err != nil && len(second) > 0 {
		return <-second, nil
	}
	return out, err
}

// beat sends one heartbeat and records its answer.
func (r *Replicator) beat(
	ctx context.Context, f *follower, link Link, in *kvv1.AppendEntriesRequest,
) (*kvv1.AppendEntriesResponse, error) {
	start := time.Now()
	out, err := link.Signal(ctx, in)
	if err == nil {
		err = r.accept(f, in, out)
	}
	if err != nil {
		return nil, err
	}
	f.heartbeatEnded(start)
	return out, nil
}

// replicate has the follower's pipeline confirm entries. If there is none or it breaks, they are sent in one message,
// whose answer Raft gets whatever it says.
func (r *Replicator) replicate(ctx context.Context, f *follower, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	link, err := r.connect(f, target, r.Timeouts.Append)
	if err != nil {
		return err
	}
	if state, pipeline := f.current(); state == statePipeline && len(args.Entries) > 0 {
		if pipeline.confirm(args, resp) {
			return nil
		}
		f.pipelineEnded(args.PrevLogEntry)
		if ctx.Err() != nil {
			return fmt.Errorf("append entries to %s at %s: %w", f.id, target, context.Cause(ctx))
		}
	}
	in, out, err := r.appendOnce(f, link, args)
	if err != nil {
		return err
	}
	*resp = appendResponseFromProto(out)
	accepted := resp.Success && resp.Term <= args.Term
	f.appendEnded(accepted)
	if !resp.Success && resp.Term <= args.Term {
		f.goBack(args.PrevLogEntry, resp.LastLog)
	}
	if index, term := lastEntry(in); accepted && (r.far(f) || index < in.GetLeaderCommitIndex()) {
		r.openPipeline(f, link, index, term)
	}
	return nil
}

// appendOnce sends as many of args.Entries as fit into a message, removes the rest from args, and waits for the answer.
func (r *Replicator) appendOnce(f *follower, link Link, args *raft.AppendEntriesRequest) (*kvv1.AppendEntriesRequest, *kvv1.AppendEntriesResponse, error) {
	args.Entries = limitEntries(args.Entries, r.appendBytes(f, args))
	in := appendRequestToProto(args)
	in.LeaderCommitIndex = r.member.Durable(in.GetLeaderCommitIndex())
	r.describeLog(f, in)
	if len(args.Entries) == 0 {
		defer wait.Nudge(r.commits) // sendCommit sends nothing meanwhile
		f.idle.Lock()
		defer f.idle.Unlock()
	}
	ctx, timeout := context.Background(), r.Timeouts.Append
	if size := entryBytes(args.Entries...); size > probeBytes {
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer cancel(nil)
		w := r.newWatchdog(f, func() { cancel(ErrNoAnswer) })
		defer w.stop()
		w.expect(timeout, TimeToSend(size))
		timeout += TimeToSend(size)
	}
	answered := r.observeSent(f.id, args.Entries)
	out, err := link.Append(ctx, in, timeout)
	if err == nil {
		err = r.accept(f, in, out)
	}
	answered(err)
	resetIfLate(link, err)
	return in, out, err
}

// appendBytes returns how much of args.Entries to send in one message.
func (r *Replicator) appendBytes(f *follower, args *raft.AppendEntriesRequest) int {
	limit := r.cfg.MaxAppendBytes
	switch state, _ := f.current(); {
	case r.cfg.Log == nil:
		return limit
	case state == stateProbe:
		return min(limit, probeBytes)
	case args.PrevLogEntry < args.LeaderCommitIndex: // a pipeline sends the rest
		return limit / messagesPerWindow
	default:
		return limit
	}
}

// accept checks and records the answer to an AppendEntries.
func (r *Replicator) accept(f *follower, in *kvv1.AppendEntriesRequest, out *kvv1.AppendEntriesResponse) error {
	if err := r.checkTerm(out.GetTerm()); err != nil {
		return err
	}
	r.observeTerm(f.id, out.GetTerm())
	r.answered(f, in, out)
	return nil
}

// entryOverhead bounds what an entry adds to a message besides its bytes: five numbers, tags and lengths.
const entryOverhead = 80

// entryBytes returns how much entries add to a message at most.
func entryBytes(entries ...*raft.Log) (size int) {
	for _, e := range entries {
		size += len(e.Data) + len(e.Extensions) + entryOverhead
	}
	return size
}

// limitEntries returns as many of the first entries as fit into limit bytes, at least one if there is one.
func limitEntries(entries []*raft.Log, limit int) []*raft.Log {
	size := 0
	for i, e := range entries {
		if size += entryBytes(e); size > limit && i > 0 {
			return entries[:i]
		}
	}
	return entries
}

// lastEntry returns the index and term of the entry up to which a follower has the log if it accepts an append. Both are
// zero for a heartbeat.
func lastEntry(in *kvv1.AppendEntriesRequest) (index, term uint64) {
	if n := len(in.GetEntries()); n > 0 {
		return in.GetEntries()[n-1].GetIndex(), in.GetEntries()[n-1].GetTerm()
	}
	return in.GetPrevLogIndex(), in.GetPrevLogTerm()
}
