package node

import (
	"context"
	"sync"

	"kv/node/auth"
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
	var newest auth.View
	defer func() { m.othersView.Store(&newest) }()
	for range peers {
		resp := <-answers
		view := viewOf(resp)
		if newest.Before(view.Term, view.Index) {
			newest = view
		}
		if resp.GetFromLeader() && resp.GetHeader().GetAppliedIndex() >= applied {
			return view.Members, nil
		}
	}
	return nil, nil
}

// viewOf returns the voters according to the member that has answered. They come from its Raft configuration: the member
// table of a new leader may be old.
func viewOf(resp *kvv1.MembersResponse) auth.View {
	header := resp.GetHeader()
	var view auth.View
	if resp.GetFromLeader() { // kv 0.3.0 does not send the term of its last entry
		view.Term, view.Index = header.GetTerm(), header.GetAppliedIndex()
	}
	for _, s := range resp.GetMembers() {
		if s.GetVoter() {
			view.Members = append(view.Members, memberID(s.GetMember()))
		}
		if view.Before(s.GetLastLogTerm(), s.GetLastLogIndex()) && s.GetLastLogTerm() != 0 {
			view.Term, view.Index = s.GetLastLogTerm(), s.GetLastLogIndex()
		}
	}
	return view
}

// newestView returns this member's view, or the last one that it has got from others if that is newer.
func (n *Node) newestView() auth.View {
	m := n.member.Load()
	if m == nil {
		return auth.View{}
	}
	var view auth.View
	view.Index, view.Term = m.consensus.LastEntry() // first, so that the members are no older
	// A log without this member's own joining is of no use: it may name members that were removed before that.
	if servers := m.consensus.Servers(); hasServer(servers, memberID(m.self)) {
		for _, s := range servers {
			view.Members = append(view.Members, s.ID)
		}
	}
	if other := m.othersView.Load(); other != nil && view.Before(other.Term, other.Index) {
		view = *other
	}
	view.ClusterID = m.id.ClusterID
	return view
}
