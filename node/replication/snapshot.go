package replication

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// ErrSnapshotStalled is the cause of a snapshot call that made no progress for Timeouts.Snapshot.
var ErrSnapshotStalled = errors.New("the snapshot made no progress")

// InstallSnapshot sends args.Size bytes of data to a follower and waits until it has restored them. It fails if data
// has another length, if the follower waits too long for a part, or if it stops making progress and answering heartbeats.
func (r *Replicator) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	ctx, f := r.network.Context(), r.followers.in(args.Term, id)
	f.callBegan(target)
	header := snapshotHeaderToProto(args)
	header.Lineage = r.cfg.Guard.Lineage()
	out, err := r.sendSnapshot(ctx, f, target, header, data)
	if err == nil {
		err = r.checkTerm(out.GetTerm())
	}
	r.cfg.Observer.SnapshotMoved(SnapshotMove{Peer: id, Sent: true, Index: args.LastLogIndex, Term: args.LastLogTerm, Bytes: args.Size, Err: err})
	if err != nil {
		r.awaitReturn(ctx, f, func() {})
		return err
	}
	*resp = snapshotResponseFromProto(out)
	r.observeTerm(id, resp.Term)
	if resp.Success && resp.Term <= args.Term {
		f.snapshotAccepted(args.LastLogIndex)
	}
	if resp.Term > args.Term && !r.claimRecord(f) {
		return errMoving
	}
	return nil
}

func (r *Replicator) sendSnapshot(ctx context.Context, f *follower, target raft.ServerAddress, h *kvv1.SnapshotHeader, data io.Reader) (*kvv1.InstallSnapshotResponse, error) {
	link, err := r.connect(f, target, 0)
	if err != nil {
		return nil, err
	}
	f.snapshotBegan(h.GetLastLogIndex())
	defer f.snapshotEnded()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// Buffers hide the progress for long on a slow link. The receiver sees it, and ends a call without any.
	watchdog := r.newWatchdog(f, func() {
		cancel(ErrSnapshotStalled)
		link.Reset()
	})
	defer watchdog.stop()
	watchdog.expect(r.Timeouts.Snapshot, 0)
	return link.Snapshot(ctx, h, data, func() { watchdog.expect(r.Timeouts.Snapshot, forever) })
}

// HandleSnapshot has Raft install a snapshot, unless the log has its last entry. A read of data must fail when ctx ends.
// After a failed read Raft discards the snapshot.
func (r *Replicator) HandleSnapshot(ctx context.Context, h *kvv1.SnapshotHeader, data io.Reader) (*kvv1.InstallSnapshotResponse, error) {
	if err := r.checkSnapshot(h); err != nil {
		return nil, err
	}
	req := snapshotHeaderFromProto(h)
	r.observeTerm(raft.ServerID(req.ID), req.Term)
	// An append between hasLog and the installation could take the state beyond the snapshot, which would take it back.
	if err := r.lockLog(ctx); err != nil {
		return nil, err
	}
	defer r.unlockLog()
	if err := r.cfg.Guard.CheckSnapshot(h); err != nil {
		return nil, err
	}
	has, err := r.hasLog(ctx, req)
	if err != nil {
		return nil, err
	}
	if has.Success {
		out := snapshotResponseToProto(&raft.InstallSnapshotResponse{RPCHeader: has.RPCHeader, Term: has.Term, Success: true})
		out.Reason = fmt.Sprintf("I already have the log up to index %d", req.LastLogIndex)
		return out, nil
	}
	resp, err := r.deliver[raft.InstallSnapshotResponse](ctx, req, data, nil)
	if err != nil || resp.Success { // Raft ignores the snapshot of a leader that was replaced
		r.cfg.Observer.SnapshotMoved(SnapshotMove{Peer: raft.ServerID(req.ID), Index: req.LastLogIndex, Term: req.LastLogTerm, Bytes: req.Size, Err: err})
	}
	if err != nil {
		return nil, err
	}
	out := snapshotResponseToProto(resp)
	if resp.Term > req.Term {
		out.Reason = HigherTerm(resp.Term)
	}
	return out, nil
}

// hasLog returns Raft's answer to an AppendEntries without entries, which succeeds if the log has the last entry of a
// snapshot. The snapshot is not needed then (section 7 of the Raft paper). Raft would install it all the same, remove
// the entries after it, and panic when it applies the next one.
func (r *Replicator) hasLog(ctx context.Context, snapshot *raft.InstallSnapshotRequest) (*raft.AppendEntriesResponse, error) {
	req := &raft.AppendEntriesRequest{
		RPCHeader: snapshot.RPCHeader, Term: snapshot.Term, PrevLogEntry: snapshot.LastLogIndex, PrevLogTerm: snapshot.LastLogTerm,
	}
	r.member.Received(req)
	return r.deliver[raft.AppendEntriesResponse](ctx, req, nil, nil)
}
