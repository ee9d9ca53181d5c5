package members

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"kv/node/auth"
	"kv/node/consensus"

	kvv1 "kv/proto/kv/v1"
)

// Newcomers finds out what other members know: a member of a secured cluster that was down does not know those that have
// joined meanwhile. Package auth decides whom to trust.
type Newcomers struct {
	*Replica
	roster *Roster
	heard  atomic.Pointer[hearsay] // see heardView
}

// NewNewcomers returns Newcomers that have asked nobody yet.
func NewNewcomers(roster *Roster) *Newcomers {
	return &Newcomers{Replica: roster.Replica, roster: roster}
}

// AskVoters returns the server IDs of the voters according to a leader that is not behind this member, none if no such
// leader answers. It keeps the newest of all answers for NewestView.
func (n *Newcomers) AskVoters(ctx context.Context) []string {
	if n.Consensus.IsLeader() {
		return nil
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, n.ElectionTimeout/2)
	defer cancel()
	applied, _ := n.Machine.Applied()
	peers := n.roster.Peers()
	answers := make(chan *kvv1.MembersResponse, len(peers))
	for _, s := range peers {
		calls.Go(func() {
			resp, _ := kvv1.NewClusterClient(n.Consensus.Conn(s)).Members(ctx, &kvv1.MembersRequest{})
			answers <- resp
		})
	}
	for range peers {
		resp := <-answers
		view := viewOf(resp)
		if n.heardView().Before(view.Term, view.Index) { // calls do not overlap
			n.heard.Store(&hearsay{view, peers})
		}
		if resp.GetFromLeader() && resp.GetHeader().GetAppliedIndex() >= applied {
			return votersOf(resp)
		}
	}
	return nil
}

// hearsay is a view from another member, one of sources.
type hearsay struct {
	auth.View
	sources []consensus.Server
}

// heardView returns the newest view that this member has got from others. It is empty if this member has since learned of
// the removal of one of them, which may have lied.
func (n *Newcomers) heardView() auth.View {
	h, peers := n.heard.Load(), n.roster.Peers()
	if h == nil || slices.ContainsFunc(h.sources, func(s consensus.Server) bool { return !hasServer(peers, s.ID) }) {
		return auth.View{}
	}
	return h.View
}

// NewestView returns this member's view, or the newest that it has got from others if that is newer.
func (n *Newcomers) NewestView() auth.View {
	view := n.roster.view()
	if heard := n.heardView(); view.Before(heard.Term, heard.Index) {
		view = heard
	}
	view.ClusterID = n.Identity.ClusterID
	return view
}

// votersOf returns the server IDs of the voters. They are from the Raft configuration: the member table of a new leader
// may be old.
func votersOf(resp *kvv1.MembersResponse) (ids []string) {
	for _, s := range resp.GetMembers() {
		if s.GetVoter() {
			ids = append(ids, ServerID(s.GetMember()))
		}
	}
	return ids
}

// viewOf returns the view of the member that has answered.
func viewOf(resp *kvv1.MembersResponse) auth.View {
	return auth.View{Members: resp.GetConfiguration(), Term: resp.GetLastLogTerm(), Index: resp.GetLastLogIndex()}
}
