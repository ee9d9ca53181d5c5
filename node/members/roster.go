package members

import (
	"cmp"
	"context"
	"slices"
	"time"

	"kv/node/auth"
	"kv/node/consensus"
	"kv/node/lineage"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Roster is what a member knows of the members of its cluster, from its member table and its Raft configuration. It
// changes neither.
type Roster struct {
	*Replica
	maxVersion uint32 // the highest cluster version that this member supports
}

// NewRoster returns the Roster of a member that supports cluster versions up to maxVersion.
func NewRoster(r *Replica, maxVersion uint32) *Roster {
	return &Roster{Replica: r, maxVersion: maxVersion}
}

// hasRow reports whether the member table has a server.
func (r *Roster) hasRow(s consensus.Server) bool {
	row, ok := r.Machine.Member(s.Name())
	return ok && ServerID(row) == s.ID
}

// shouldVote reports whether a server is meant to be a voter: it is neither being removed nor a permanent learner.
func (r *Roster) shouldVote(s consensus.Server) bool { return r.hasRow(s) && !r.staysLearner(s) }

// votes reports whether a member is a voter in the latest Raft configuration.
func (r *Roster) votes(row *kvv1.Member) bool {
	isVoter := func(s consensus.Server) bool { return s.ID == ServerID(row) && s.Voter }
	return slices.ContainsFunc(r.Consensus.Servers(), isVoter)
}

// leaving returns the server of a name whose removal has begun.
func (r *Roster) leaving(name string) (consensus.Server, bool) {
	for _, s := range r.Consensus.Servers() {
		if s.Name() == name && !r.hasRow(s) {
			return s, true
		}
	}
	return consensus.Server{}, false
}

// stayingVoters returns the voters that are not being removed or demoted, except for one.
func (r *Roster) stayingVoters(except string) []consensus.Server {
	goes := func(s consensus.Server) bool { return !s.Voter || s.ID == except || !r.shouldVote(s) }
	return slices.DeleteFunc(r.Consensus.Servers(), goes)
}

// checkNotRemoved returns ErrRemoved if the removal of a former member is committed. Every member answers that, since
// the former one may not know where the leader is. That this member does not know the other one proves no removal: its
// own disk may be a copy from before that member joined. Other errors: ErrMemberNotFound then, and those of a
// linearizable read.
func (r *Roster) checkNotRemoved(ctx context.Context, row *kvv1.Member) error {
	isMember := func() bool {
		return r.hasRow(serverOf(row)) || hasServer(r.Consensus.CommittedServers(), ServerID(row))
	}
	if isMember() {
		return nil
	}
	if err := r.Consensus.AwaitReadIndex(ctx); err != nil || isMember() { // this member may have missed the join
		return err
	}
	former := lineage.Former(r.Consensus.Lineage(), ServerID(row))
	if former == nil {
		return kverr.ErrMemberNotFound.Withf("member %q has no record that node %q has joined or was removed",
			r.Self.GetName(), row.GetName())
	}
	removed := kverr.ErrRemoved.Withf("node %q was removed from this cluster", row.GetName())
	return removed.WithAppliedIndex(former.GetRemovedIndex())
}

// provesRemoval reports whether another member's error says which entry has removed this member. A member that is
// too old may answer ErrRemoved to any node that it does not know, and that must not stop this member for good.
func provesRemoval(err error) bool {
	e := kverr.FromStatus(err)
	return e != nil && e.Is(kverr.ErrRemoved) && e.AppliedIndex > 0
}

// RemindRemoved tells a former member of its removal, if this member leads. The former member has answered at an
// address, so it has missed the first notice.
func (r *Roster) RemindRemoved(ctx context.Context, s consensus.Server) {
	if r.Consensus.IsLeader() && provesRemoval(r.checkNotRemoved(ctx, rowOf(s))) {
		r.Consensus.NotifyRemoved(s)
	}
}

// Peers returns the other members. Until the log has the entry that added this one, they are the seed peers:
// older entries name members that may have been removed since.
func (r *Roster) Peers() []consensus.Server {
	servers, self := r.Consensus.Servers(), r.ID
	isSelf := func(s consensus.Server) bool { return s.ID == self }
	if !slices.ContainsFunc(servers, isSelf) && len(r.Identity.SeedPeers) > 0 {
		servers = nil
		for _, p := range r.Identity.SeedPeers {
			servers = append(servers, consensus.Server{ID: p.ID, Address: p.Address})
		}
	}
	return slices.DeleteFunc(servers, isSelf)
}

// AddressOwner returns the name of another member that has one of this member's addresses, "" for none. A member that
// has just started knows the Raft addresses of the others, but may not know their client addresses before it has a
// leader.
func (r *Roster) AddressOwner() string {
	rows := r.Machine.Members()
	for _, s := range r.Peers() {
		rows = append(rows, rowOf(s))
	}
	for _, row := range rows {
		if row.GetName() != r.Self.GetName() && shareAddress(r.Self, row) {
			return row.GetName()
		}
	}
	return ""
}

// view returns who the members are according to this one's log. It is empty until the log has this member's own joining:
// an older one may name members that were removed before that.
func (r *Roster) view() auth.View {
	var view auth.View
	view.Index, view.Term = r.Consensus.LastEntry() // first, so that the members are no older
	for _, s := range r.Consensus.Servers() {
		view.Members = append(view.Members, s.ID)
	}
	if !slices.Contains(view.Members, r.ID) {
		return auth.View{}
	}
	return view
}

// List lists the members. Only a leader knows the roles of the others and whether they respond.
func (r *Roster) List(leads bool) *kvv1.MembersResponse {
	_, name := r.Machine.Cluster()
	resp := &kvv1.MembersResponse{Header: r.CurrentHeader(), ClusterName: name, FromLeader: leads, ClusterVersion: r.Machine.Version()}
	view := r.view()
	resp.LastLogIndex, resp.LastLogTerm, resp.Configuration = view.Index, view.Term, view.Members
	votes := make(map[string]bool)
	for _, s := range r.Consensus.Servers() {
		votes[s.ID] = s.Voter
	}
	status := r.Consensus.Status()
	for _, row := range r.table(leads) {
		s := &kvv1.MemberStatus{Member: row, Voter: votes[ServerID(row)]}
		switch {
		case ServerID(row) == r.ID:
			s.Role, s.Reachable, s.LastLogIndex = status.Role, true, status.LastIndex
			s.AppliedIndex, _ = r.Machine.Applied()
			s.MaxClusterVersion = r.maxVersion
		case leads:
			r.fillFollower(s)
		}
		resp.Members = append(resp.Members, s)
	}
	return resp
}

// table returns the member table, and the members that only the Raft configuration has: they are being removed, or this
// member has not applied their rows yet. Those lack a client address, unless they replace a row of the same name. Unless
// this member leads, the Raft addresses are the ones that it sends its calls to.
func (r *Roster) table(leads bool) []*kvv1.Member {
	rows := r.Machine.Members()
	for _, s := range r.Consensus.Servers() {
		i := slices.IndexFunc(rows, func(row *kvv1.Member) bool { return row.GetName() == s.Name() })
		switch {
		case i < 0:
			i, rows = len(rows), append(rows, rowOf(s))
		case ServerID(rows[i]) != s.ID: // the configuration is never older than the table
			successor := rowOf(s)
			successor.KvAddress = rows[i].GetKvAddress()
			rows[i] = successor
		case leads:
			continue
		}
		rows[i].RaftAddress = cmp.Or(r.Consensus.Address(s.ID), s.Address)
		if s.ID == r.ID {
			rows[i] = r.Row()
		}
	}
	return rows
}

// fillFollower adds what the leader knows about another member.
func (r *Roster) fillFollower(s *kvv1.MemberStatus) {
	s.Role = kvv1.Role_ROLE_LEARNER
	if s.GetVoter() {
		s.Role = kvv1.Role_ROLE_FOLLOWER
	}
	f := r.Consensus.Follower(ServerID(s.GetMember()))
	s.AppliedIndex, s.LastLogIndex, s.Reachable, s.MaxClusterVersion = f.Applied, f.Match, f.Answers, f.MaxVersion
	s.SlowRoundTripMs = uint64(f.SlowRoundTrip.Milliseconds())
	s.Stalled, s.NeverContacted, s.Awaited = new(f.Stalled), f.Contact.IsZero(), f.Awaited
	if !s.NeverContacted {
		s.LastContactMs = uint64(time.Since(f.Contact).Milliseconds())
	}
}
