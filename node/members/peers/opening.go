package peers

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"kv/internal/quorum"
	"kv/internal/wait"
	"kv/node/members"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Opening keeps a member of a new cluster from serving clients until a majority of the founders vote. Until then, the loss
// of a minority of the disks could leave only empty peers, and `kv init` would found a second cluster.
type Opening struct {
	replica *members.Replica
	open    atomic.Bool
}

// NewOpening returns the Opening of a member. If Founders is not empty, Await must be called.
func NewOpening(r *members.Replica) *Opening {
	o := &Opening{replica: r}
	o.open.Store(len(r.Identity.Founders) == 0)
	return o
}

// Founders returns the names of the peers that founded the cluster; none once it is open.
func (o *Opening) Founders() []string {
	if o.open.Load() {
		return nil
	}
	return o.replica.Identity.Founders
}

// Check returns ErrNoLeader until the cluster is open.
func (o *Opening) Check() error {
	if !o.open.Load() && o.majorityVotes() { // Await may be waiting for a slow member
		o.open.Store(true)
	}
	if founders := o.Founders(); founders != nil {
		return kverr.ErrNoLeader.Withf("the new cluster serves no clients until a majority of %s vote", strings.Join(founders, ", "))
	}
	return nil
}

// Await opens the cluster when that is due. It returns false if ctx ends first.
func (o *Opening) Await(ctx context.Context) bool {
	const checks = 20 // in an election timeout, after which the others are asked
	for i := 1; !o.open.Load() && !o.majorityVotes() && (i%checks != 0 || !o.openElsewhere(ctx)); i++ {
		if !wait.Sleep(ctx, o.replica.ElectionTimeout/checks) {
			return false
		}
	}
	o.open.Store(true)
	return true
}

// unopened reports whether this member finds no sign that the cluster has opened. It asks the other members, because it
// may have been down at that time.
func (o *Opening) unopened(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout/4)
	defer cancel()
	return o.Founders() != nil && !o.openElsewhere(ctx)
}

func (o *Opening) majorityVotes() bool {
	founders, voting := o.replica.Identity.Founders, 0
	for _, s := range o.replica.Consensus.CommittedServers() {
		if s.Voter && slices.Contains(founders, s.Name()) {
			voting++
		}
	}
	return voting >= quorum.Majority(len(founders))
}

// openElsewhere reports whether another member has seen that majority. This one may have been down until after some of them
// were removed.
func (o *Opening) openElsewhere(ctx context.Context) bool {
	for _, s := range o.replica.Consensus.Servers() {
		if s.ID == o.replica.ID {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, o.replica.ElectionTimeout)
		resp, _ := kvv1.NewPeersClient(o.replica.Consensus.Conn(s)).Describe(attempt, new(kvv1.DescribeRequest))
		cancel()
		if resp.GetComplete() {
			return true
		}
	}
	return false
}
