package client

import (
	"context"

	kvv1 "kv/proto/kv/v1"
)

// AddLearner is AddMember for a permanent learner, which gets the log and serves clients, but never votes. Further
// error: ErrUpgrading below cluster version 5.
func (c *Client) AddLearner(ctx context.Context, address string) (Member, error) {
	// A member of kv 0.11.0 may forward the request to an older leader, which would add a voter. Only a leader knows
	// the cluster version.
	if _, err := c.Leader(ctx); err != nil {
		return Member{}, err
	}
	if err := c.needVersion(ctx, kvv1.Version5); err != nil {
		return Member{}, err
	}
	return c.addMember(ctx, address, true)
}

// PromoteMember waits until a learner has caught up, and makes it a voter. It succeeds for a voter, too. Without a
// deadline it has as much time as AddMember. Errors: ErrMemberNotFound, ErrNodeUnreachable, ErrUpgrading below cluster
// version 5, and those of an unavailable cluster.
func (c *Client) PromoteMember(ctx context.Context, name string) (Member, error) {
	resp, err := c.invokeOnAllData[kvv1.PromoteMemberResponse](ctx, changeMembership,
		kvv1.Cluster_PromoteMember_FullMethodName, &kvv1.PromoteMemberRequest{Name: name})
	return memberOf(resp.GetMember()), err
}

// DemoteMember makes a member a permanent learner. A leader hands over first. It succeeds for such a learner, too.
// Errors: those of RemoveMember, and ErrUpgrading below cluster version 5.
func (c *Client) DemoteMember(ctx context.Context, name string) (Member, error) {
	resp, err := c.router.Invoke[kvv1.DemoteMemberResponse](ctx, changeMembership,
		kvv1.Cluster_DemoteMember_FullMethodName, &kvv1.DemoteMemberRequest{Name: name})
	return memberOf(resp.GetMember()), err
}
