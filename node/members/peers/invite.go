package peers

import (
	"context"
	"slices"
	"sync"

	"kv/node/members"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
)

// Invite runs while a member leads. It tells the peers that are no running members where the cluster is. They may not find it
// otherwise: after a recovery, it may consist of nodes that are not on the list.
func (p *Peers) Invite(ctx context.Context, r *members.Replica) {
	var loops sync.WaitGroup
	defer loops.Wait()
	for _, address := range p.List {
		runsThere := func(row *kvv1.Member) bool {
			id := members.ServerID(row)
			return advertises(row, address) && (id == r.ID || r.Consensus.Follower(id).Answers)
		}
		req := &kvv1.DescribeRequest{Invitation: &kvv1.Invitation{ClusterId: r.Identity.ClusterID, From: p.Self.GetKvAddress(), To: address}}
		loops.Go(func() {
			for more := true; more; more = wait.Sleep(ctx, 2*p.ElectionTimeout) {
				if !slices.ContainsFunc(r.Machine.Members(), runsThere) {
					attempt, cancel := context.WithTimeout(ctx, p.patience())
					_, _ = p.describe(attempt, address, req) // the list may name more nodes than run
					cancel()
				}
			}
		})
	}
}
