package node

import (
	"context"
	"errors"

	"google.golang.org/grpc"

	"kv/node/diag"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Events implements kvv1.ClusterServer. Errors: those of diag.Events.Serve.
func (s *clusterService) Events(req *kvv1.EventsRequest, to grpc.ServerStreamingServer[kvv1.EventsResponse]) error {
	return s.node.cfg.Events.Serve(to.Context(), req, s.header, s.node.ctx.Done(), to.Send)
}

// Trace implements kvv1.ClusterServer. Errors: ErrWaiting, ErrNoLeader while it starts,
// ErrStopping, ErrInvalid.
func (s *clusterService) Trace(_ context.Context, req *kvv1.TraceRequest) (*kvv1.TraceResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	resp, err := m.recorder.Serve(req)
	if err == nil {
		resp.Header = m.header(m.machine.Revision())
	}
	return resp, err
}

// LogEntries implements kvv1.ClusterServer. It returns this member's own log, which may differ from
// those of others. Errors: ErrWaiting, ErrNoLeader while it starts, ErrStopping, ErrInvalid.
func (s *clusterService) LogEntries(_ context.Context, req *kvv1.LogEntriesRequest) (*kvv1.LogEntriesResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	resp, err := diag.TranslatedLogEntries(m.log, req, m.machine.Translate)
	if err != nil {
		return nil, err
	}
	status := m.consensus.Status()
	resp.Header, resp.Role, resp.CommitIndex, resp.SnapshotIndex = m.header(m.machine.Revision()), status.Role, status.CommitIndex, status.SnapshotIndex
	resp.AppliedIndex = resp.GetHeader().GetAppliedIndex()
	for _, other := range m.consensus.Servers() {
		if resp.GetRole() == kvv1.Role_ROLE_LEADER && other.ID != memberID(m.self) {
			resp.Progress = append(resp.Progress, &kvv1.Progress{Member: other.Name(), MatchIndex: m.consensus.Follower(other.ID).Match})
		}
	}
	return resp, nil
}

// StateHash implements kvv1.ClusterServer. It takes a snapshot right after an entry, and hashes it while later
// entries are applied. Errors: ErrWaiting, ErrTimeout, ErrCanceled.
func (s *clusterService) StateHash(ctx context.Context, req *kvv1.StateHashRequest) (*kvv1.StateHashResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	snapshot, index, err := m.consensus.StateAt(ctx, req.GetIndex())
	if err != nil {
		return nil, err
	}
	defer snapshot.Release()
	select {
	case s.hashing <- struct{}{}:
		defer func() { <-s.hashing }()
	case <-ctx.Done():
		return nil, kverr.From(ctx.Err())
	}
	header := m.header(snapshot.Revision())
	header.AppliedIndex, _ = snapshot.Applied()
	return &kvv1.StateHashResponse{Header: header, Hash: snapshot.Hash().String(), Index: index}, nil
}

// Snapshot implements kvv1.ClusterServer. Errors: those of consensus.TakeSnapshot.
func (s *clusterService) Snapshot(ctx context.Context, req *kvv1.SnapshotRequest) (*kvv1.SnapshotResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	taken, err := m.consensus.TakeSnapshot(ctx, req.GetKeepEntries())
	if err != nil {
		return nil, err
	}
	first, err := m.log.FirstIndex()
	last, err2 := m.log.LastIndex()
	if err := errors.Join(err, err2); err != nil {
		return nil, kverr.ErrStopping.WithCause(err)
	}
	return &kvv1.SnapshotResponse{Header: m.header(m.machine.Revision()), Index: taken.Index, Term: taken.Term,
		Size: uint64(taken.Bytes), FirstIndex: first, LastIndex: last}, nil
}

// header returns the header of a response of this node, which may have no cluster.
func (s *clusterService) header() *kvv1.Header {
	m, err := s.node.currentMember()
	if err != nil {
		return &kvv1.Header{Member: s.node.cfg.Name}
	}
	return m.header(0)
}
