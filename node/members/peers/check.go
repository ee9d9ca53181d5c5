package peers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"kv/node/members"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// checkTimeout is how long Check waits for the peers. `kv health` gives a member twice as long.
const checkTimeout = time.Second

// Check tells `kv health` which members are listed, and which other nodes answer at the listed addresses. It returns
// nil for a node without -peers.
func (p *Peers) Check(ctx context.Context, r *members.Replica) *kvv1.PeerCheck {
	if len(p.List) == 0 {
		return nil
	}
	check := &kvv1.PeerCheck{Addresses: p.List}
	unknown := slices.Clone(p.List)
	for _, row := range r.Machine.Members() {
		address, id := canonical(row.GetKvAddress()), members.ServerID(row)
		if slices.Contains(p.List, address) {
			check.Listed = append(check.Listed, row.GetName())
		}
		if id == r.ID || (r.Consensus.IsLeader() && r.Consensus.Follower(id).Answers) {
			unknown = slices.DeleteFunc(unknown, func(listed string) bool { return listed == address })
		}
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for a := range p.survey(ctx, unknown) {
		if found := nodeOf(a); found != nil && found.GetClusterId() != r.Identity.ClusterID {
			check.Outsiders = append(check.Outsiders, found)
		}
	}
	slices.SortFunc(check.Outsiders, func(a, b *kvv1.Outsider) int {
		return cmp.Compare(a.GetAddress(), b.GetAddress())
	})
	return check
}

// nodeOf returns the node that has given an answer, or nil if no node answers: the list may name more nodes than run.
func nodeOf(a answer) *kvv1.Outsider {
	switch {
	case a.err == nil:
		return &kvv1.Outsider{Address: a.address, Name: a.GetSelf().GetName(), ClusterId: a.GetClusterId()}
	case errors.Is(a.err, kverr.ErrUntrusted), errors.Is(a.err, kverr.ErrUnauthenticated),
		errors.Is(a.err, kverr.ErrVersion):
		return &kvv1.Outsider{Address: a.address, Refusal: a.err.Error()}
	}
	return nil
}
