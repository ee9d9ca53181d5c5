package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// maxStatusWait bounds how long a Status waits for a change.
const maxStatusWait = time.Minute

// awaitChange returns the state version. If the request has seen it and has a wait time, it first waits for a
// change until that time, ctx or the node ends.
func (s *clusterService) awaitChange(ctx context.Context, req *kvv1.StatusRequest) uint64 {
	version, changed := s.stateVersion()
	if req.GetWaitMs() == 0 {
		return version
	}
	timeout := time.NewTimer(time.Duration(min(req.GetWaitMs(), uint64(maxStatusWait.Milliseconds()))) * time.Millisecond)
	defer timeout.Stop()
	for version == req.GetSeenVersion() {
		select {
		case <-changed:
			version, changed = s.stateVersion()
		case <-timeout.C:
			return version
		case <-s.node.ctx.Done():
			return version
		case <-ctx.Done():
			return version
		}
	}
	return version
}

// stateVersion returns a number that changes with the role, the leader and the membership, and a channel that
// the next change closes. Each run of a node has other numbers.
func (s *clusterService) stateVersion() (version uint64, changed <-chan struct{}) {
	version = uint64(s.node.started.UnixNano())
	m := s.node.member.Load()
	if m == nil {
		return version, s.node.joined
	}
	changes, changed := m.consensus.Changes()
	return version + 1 + changes, changed
}

// Status implements kvv1.ClusterServer. It never fails.
func (s *clusterService) Status(ctx context.Context, req *kvv1.StatusRequest) (*kvv1.StatusResponse, error) {
	version := s.awaitChange(ctx, req) // read before the state, so that no change is missed
	id := s.node.identity()
	resp := &kvv1.StatusResponse{
		StateVersion:    version,
		ProtocolVersion: ProtocolVersion,
		Self:            s.node.self,
		ClusterName:     id.ClusterName,
		UptimeMs:        uint64(time.Since(s.node.started).Milliseconds()),
		Requests:        s.counts.Message(),
	}
	m := s.node.member.Load()
	if m == nil {
		resp.Header = &kvv1.Header{Member: id.Name}
		resp.Role = kvv1.Role_ROLE_WAITING
		return resp, nil
	}
	resp.Header = m.header(m.machine.Revision())
	status := m.consensus.Status()
	resp.Role, resp.ClusterVersion = status.Role, m.machine.Version()
	if errors.Is(s.node.Err(), kverr.ErrRemoved) {
		resp.Role = kvv1.Role_ROLE_REMOVED
	}
	resp.CommitIndex, resp.LastLogIndex, resp.LastSnapshotIndex = status.CommitIndex, status.LastIndex, status.SnapshotIndex
	resp.Freshness = m.freshness()
	resp.StalledMs = uint64(status.Stalled.Milliseconds())
	resp.Unreachable, resp.WantedBy = m.consensus.Unreachable(), m.consensus.WantedBy()
	state := m.machine.Stats()
	resp.Keys, resp.LiveBytes, resp.QuotaBytes = uint64(state.Keys), state.LiveBytes, state.Quota
	resp.OldestRevision, resp.HistoryChanges, resp.HistoryBytes = state.Oldest, uint64(state.HistoryChanges), state.HistoryBytes
	resp.Leases, resp.Sessions = uint64(state.Leases), uint64(state.Sessions)
	resp.Resources = s.node.resources(state)
	resp.Watches = uint64(m.watches.Watches())
	return resp, nil
}

// Members implements kvv1.ClusterServer. The leader answers it, or this member from its own state if no leader
// can be reached. Errors: ErrWaiting, ErrStopping, and ErrNoLeader while the node starts.
func (s *clusterService) Members(ctx context.Context, req *kvv1.MembersRequest) (*kvv1.MembersResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	if m.consensus.IsLeader() {
		return m.members(true), nil
	}
	resp := new(kvv1.MembersResponse)
	if m.forward(ctx, kvv1.Cluster_Members_FullMethodName, req, resp) == nil {
		return resp, nil
	}
	if _, err := s.node.currentMember(); err != nil { // it may have stopped meanwhile
		return nil, err
	}
	return m.members(false), nil
}

// members lists the members. Only a leader knows the roles of the others and whether they respond.
func (m *member) members(leads bool) *kvv1.MembersResponse {
	_, name := m.machine.Cluster()
	resp := &kvv1.MembersResponse{Header: m.header(m.machine.Revision()), ClusterName: name, FromLeader: leads, ClusterVersion: m.machine.Version()}
	view := m.view()
	resp.LastLogIndex, resp.LastLogTerm, resp.Configuration = view.Index, view.Term, view.Members
	votes := make(map[string]bool)
	for _, s := range m.consensus.Servers() {
		votes[s.ID] = s.Voter
	}
	status := m.consensus.Status()
	for _, row := range m.table(leads) {
		s := &kvv1.MemberStatus{Member: row, Voter: votes[memberID(row)]}
		switch {
		case memberID(row) == memberID(m.self):
			s.Role, s.Reachable, s.LastLogIndex = status.Role, true, status.LastIndex
			s.AppliedIndex, _ = m.machine.Applied()
			s.MaxClusterVersion = m.cfg.MaxClusterVersion
		case leads:
			m.fillFollower(s)
		}
		resp.Members = append(resp.Members, s)
	}
	return resp
}

// table returns the member table, and the members that only the Raft configuration has: they are being removed, or this
// member has not applied their rows yet. Those lack a client address. Unless this member leads, the Raft addresses are
// the ones that it sends its calls to.
func (m *member) table(leads bool) []*kvv1.Member {
	rows := m.machine.Members()
	for _, s := range m.consensus.Servers() {
		i := slices.IndexFunc(rows, func(row *kvv1.Member) bool { return memberID(row) == s.ID })
		switch {
		case i < 0:
			i, rows = len(rows), append(rows, rowOf(s))
		case leads:
			continue
		}
		rows[i].RaftAddress = cmp.Or(m.consensus.Address(s.ID), s.Address)
		if s.ID == memberID(m.self) {
			rows[i] = m.self
		}
	}
	return rows
}

// fillFollower adds what the leader knows about another member.
func (m *member) fillFollower(s *kvv1.MemberStatus) {
	s.Role = kvv1.Role_ROLE_LEARNER
	if s.GetVoter() {
		s.Role = kvv1.Role_ROLE_FOLLOWER
	}
	f := m.consensus.Follower(memberID(s.GetMember()))
	s.AppliedIndex, s.LastLogIndex, s.Reachable, s.MaxClusterVersion = f.Applied, f.Match, f.Answers, f.MaxVersion
	if s.NeverContacted = f.Contact.IsZero(); !s.NeverContacted {
		s.LastContactMs = uint64(time.Since(f.Contact).Milliseconds())
	}
}
