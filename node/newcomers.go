package node

import (
	"context"
	"slices"
	"sync"

	"kv/node/auth"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// A member of a secured cluster that was down does not know those that have joined meanwhile. This file finds out what
// the others know; package auth decides.

// askMembers returns the server IDs of the voters according to a leader that is not behind this member, none if no such
// leader answers. It keeps the newest of all answers for newestView.
func (n *Node) askMembers() ([]string, error) {
	m, err := n.currentMember()
	if err != nil || m.consensus.IsLeader() {
		return nil, err
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(m.ctx, m.cfg.ElectionTimeout/2)
	defer cancel()
	applied, _ := m.machine.Applied()
	peers := m.peers()
	answers := make(chan *kvv1.MembersResponse, len(peers))
	for _, s := range peers {
		calls.Go(func() {
			resp, _ := kvv1.NewClusterClient(m.consensus.Conn(s)).Members(ctx, &kvv1.MembersRequest{})
			answers <- resp
		})
	}
	for range peers {
		resp := <-answers
		view := viewOf(resp)
		if m.heardView().Before(view.Term, view.Index) { // calls do not overlap
			m.heard.Store(&hearsay{view, peers})
		}
		if resp.GetFromLeader() && resp.GetHeader().GetAppliedIndex() >= applied {
			return votersOf(resp), nil
		}
	}
	return nil, nil
}

// hearsay is a view from another member, one of sources.
type hearsay struct {
	auth.View
	sources []consensus.Server
}

// heardView returns the newest view that this member has got from others. It is empty if this member has since learned of
// the removal of one of them, which may have lied.
func (m *member) heardView() auth.View {
	h, peers := m.heard.Load(), m.peers()
	if h == nil || slices.ContainsFunc(h.sources, func(s consensus.Server) bool { return !hasServer(peers, s.ID) }) {
		return auth.View{}
	}
	return h.View
}

// votersOf returns the server IDs of the voters. They are from the Raft configuration: the member table of a new leader
// may be old.
func votersOf(resp *kvv1.MembersResponse) (ids []string) {
	for _, s := range resp.GetMembers() {
		if s.GetVoter() {
			ids = append(ids, memberID(s.GetMember()))
		}
	}
	return ids
}

// viewOf returns the view of the member that has answered. Of kv 0.3.0, only a leader says enough.
func viewOf(resp *kvv1.MembersResponse) auth.View {
	if header := resp.GetHeader(); resp.GetLastLogTerm() == 0 && resp.GetFromLeader() {
		return auth.View{Members: votersOf(resp), Term: header.GetTerm(), Index: header.GetAppliedIndex()}
	}
	return auth.View{Members: resp.GetConfiguration(), Term: resp.GetLastLogTerm(), Index: resp.GetLastLogIndex()}
}

// view returns who the members are according to this one's log. It is empty until the log has this member's own joining:
// an older one may name members that were removed before that.
func (m *member) view() auth.View {
	var view auth.View
	view.Index, view.Term = m.consensus.LastEntry() // first, so that the members are no older
	for _, s := range m.consensus.Servers() {
		view.Members = append(view.Members, s.ID)
	}
	if !slices.Contains(view.Members, memberID(m.self)) {
		return auth.View{}
	}
	return view
}

// newestView returns this member's view, or the newest that it has got from others if that is newer.
func (n *Node) newestView() auth.View {
	m := n.member.Load()
	if m == nil {
		return auth.View{}
	}
	view := m.view()
	if heard := m.heardView(); view.Before(heard.Term, heard.Index) {
		view = heard
	}
	view.ClusterID = m.id.ClusterID
	return view
}
