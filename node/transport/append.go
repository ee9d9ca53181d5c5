package transport

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// probeBytes bounds an append that the follower may reject: after each rejection Raft tries one entry earlier.
const probeBytes = 64 << 10

// AppendEntriesPipeline returns raft.ErrPipelineReplicationNotSupported. After one failed append the library's pipeline
// would never replicate to that follower again (https://github.com/hashicorp/raft/issues/612), and it delays bursts.
// AppendEntries has a pipeline of its own.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends a heartbeat, or entries. It may change args.Entries: after a success they end with the last entry
// that the follower has confirmed, and Raft continues after that one.
//
// A heartbeat fails at once without a connection. Entries wait for one, and as long as the follower makes progress.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	c := call{name: "append entries", id: id, target: target, timeout: t.limits.append, wait: true}
	if isHeartbeat(args) {
		c = call{name: "heartbeat", id: id, target: target, timeout: t.cfg.HeartbeatTimeout / 2}
	}
	// Appends without entries are gated as well: Raft takes their answers for contact with the follower.
	if err := t.gate(c); err != nil {
		return err
	}
	if isHeartbeat(args) {
		return t.heartbeat(c, args, resp)
	}
	if t.cfg.Log != nil && t.cfg.Address(id) == "" { // Raft would send a member the entry that removes it
		args.Entries = nil
	}
	ctx := t.calls.context() // that of the whole call, so that CancelCalls ends each of its steps
	err := t.replicate(ctx, c, args, resp)
	if now := t.cfg.Address(id); err == nil && now != "" && now != target {
		// Raft would record the success without the lock that guards the follower's address, which is changing
		// (updateLastAppended). Without entries it records nothing, and sends them again.
		args.Entries = nil
	}
	if err != nil {
		t.awaitReturn(ctx, id, args.Term, func() { // a follower that cannot answer may still receive
			if p := t.peers.connected(id); p != nil && t.understands(id, p) {
				t.openPipeline(c, p, args.Term, args.PrevLogEntry, args.PrevLogTerm)
			}
		})
	}
	return err
}

// receiver returns the connections to a follower that understands this node's messages.
func (t *Transport) receiver(c call) (*peer, error) {
	p, err := t.peers.get(c.id, c.target)
	if err != nil {
		return nil, err
	}
	return p, t.checkReceiver(c, p)
}

func (t *Transport) heartbeat(c call, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	p, err := t.receiver(c)
	if err != nil {
		return err
	}
	in, start := appendRequestToProto(args), time.Now()
	out, err := p.signals.call(context.Background(), t.calls.context(), p.pooled, c, in)
	if err == nil {
		err = t.accept(c.id, in, out)
	}
	if err != nil {
		return err
	}
	p.distance.Note(start)
	*resp = appendResponseFromProto(out)
	return nil
}

// replicate has the follower's pipeline confirm entries. If there is none or it breaks, they are sent in one message,
// whose answer Raft gets whatever it says.
func (t *Transport) replicate(ctx context.Context, c call, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	p, err := t.receiver(c)
	if err != nil {
		return err
	}
	if pl := p.pipeline.Load(); pl != nil && len(args.Entries) > 0 {
		if pl.confirm(args, resp) {
			return nil
		}
		p.dropPipeline(pl)
		if ctx.Err() != nil {
			return callError(ctx, c, ctx.Err())
		}
	}
	in, out, err := t.appendOnce(c, p, args)
	if err != nil {
		return err
	}
	*resp = appendResponseFromProto(out)
	if resp.Success && resp.Term <= args.Term {
		t.startPipeline(c, p, in)
	}
	return nil
}

// appendOnce sends as many of args.Entries as fit into a message, removes the rest from args, and waits for the answer.
func (t *Transport) appendOnce(c call, p *peer, args *raft.AppendEntriesRequest) (*kvv1.AppendEntriesRequest, *kvv1.AppendEntriesResponse, error) {
	args.Entries = limitEntries(args.Entries, t.appendBytes(c.id, args))
	in := appendRequestToProto(args)
	in.LeaderCommitIndex = t.cfg.Durable(in.GetLeaderCommitIndex())
	if len(args.Entries) == 0 {
		defer t.wakeCommits() // sendCommit sends nothing meanwhile
		p.idle.Lock()
		defer p.idle.Unlock()
	}
	ctx := context.Background()
	if size := entryBytes(args.Entries...); size > probeBytes {
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer cancel(nil)
		w := t.newWatchdog(p, c.id, args.Term, func() { cancel(errNoAnswer) })
		defer w.stop()
		w.expect(c.timeout, timeToSend(size))
		c.timeout += timeToSend(size)
	}
	answered := t.observeSent(c.id, args.Entries)
	out, err := p.appends.call(ctx, t.calls.context(), p.bulk, c, in)
	if err == nil {
		err = t.accept(c.id, in, out)
	}
	answered(err)
	p.bulk.resetIfLate(err)
	return in, out, err
}

// appendBytes returns how much of args.Entries to send in one message.
func (t *Transport) appendBytes(id raft.ServerID, args *raft.AppendEntriesRequest) int {
	switch limit := t.cfg.MaxAppendBytes; {
	case t.cfg.Log == nil:
		return limit
	case t.Follower(id, args.Term).Match < args.PrevLogEntry:
		return min(limit, probeBytes)
	case args.PrevLogEntry < args.LeaderCommitIndex: // a pipeline sends the rest
		return limit / messagesPerWindow
	default:
		return limit
	}
}

// accept checks and records the answer to an AppendEntries.
func (t *Transport) accept(id raft.ServerID, in *kvv1.AppendEntriesRequest, out *kvv1.AppendEntriesResponse) error {
	if err := t.checkTerm(out.GetTerm()); err != nil {
		return err
	}
	t.observeTerm(id, out.GetTerm())
	t.answered(id, in, out)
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
