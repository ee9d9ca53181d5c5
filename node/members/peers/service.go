package peers

import (
	"context"
	"errors"

	"kv/node/auth"
	"kv/node/members"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Service is the gRPC service Peers. Every node serves it, also one without -peers or without a cluster.
type Service struct {
	*Peers
	Node Node
	// Seeker is nil unless the node has -peers and has started without a cluster.
	Seeker *Seeker
	// NewCluster returns the ID and the name for a cluster that this node founds.
	NewCluster func() (id, name string)
	// MaxClusterVersion is the highest cluster version that the node allows.
	MaxClusterVersion uint32
	// Member returns the node's member, or why there is none that runs.
	Member func() (Member, error)
}

// Node is the node that serves.
type Node interface {
	// Cluster returns the ID and the name of the node's cluster, "" while it has none.
	Cluster() (id, name string)
	// Ready returns why the node does not serve clients.
	Ready(context.Context) error
}

// Member has the parts of a member that add another one.
type Member struct {
	Manager *members.Manager
	Opening *Opening
	Auth    *auth.Service // nil in an open cluster
}

var _ kvv1.PeersServer = (*Service)(nil)

// Describe implements kvv1.PeersServer. It never fails.
func (s *Service) Describe(ctx context.Context, req *kvv1.DescribeRequest) (*kvv1.DescribeResponse, error) {
	resp := &kvv1.DescribeResponse{Self: s.Self, Peers: s.List}
	if req.GetCheckReady() {
		ctx, cancel := context.WithTimeout(ctx, min(s.ElectionTimeout, describeTimeout/2))
		defer cancel()
		if err := s.Node.Ready(ctx); err != nil {
			resp.NotReady = kverr.From(err).Error()
		}
	}
	if s.Seeker != nil { // before the cluster is read, so that a node that joins meanwhile is never both empty and quiet
		s.Seeker.accept(req.GetInvitation())
		contact, quiet := s.Seeker.quiet()
		resp.Contact, resp.QuietMs = contact, uint64(quiet.Milliseconds())
	}
	resp.ClusterId, resp.ClusterName = s.Node.Cluster()
	if m, err := s.Member(); err == nil {
		resp.ClusterVersion = m.Manager.Machine.Version()
		resp.Complete = m.Opening.Founders() == nil
		resp.Unopened = req.GetCheckReady() && m.Opening.unopened(ctx)
	}
	return resp, nil
}

// Admit implements kvv1.PeersServer, at the leader. Errors: ErrInvalid, ErrNodeUnreachable, and those of
// members.Manager.Replace.
func (s *Service) Admit(ctx context.Context, req *kvv1.AdmitRequest) (*kvv1.AdmitResponse, error) {
	m, err := s.Member()
	if err != nil {
		return nil, err
	}
	row := req.GetMember()
	var joined *kvv1.JoinResponse
	add := func() (err error) {
		if m.Auth != nil && s.Secret == nil {
			return kverr.ErrInvalid.Withf("the leader %q runs without -secret: restart it with the secret", s.Self.GetName())
		}
		joined, err = m.Manager.Replace(ctx, &kvv1.JoinRequest{Member: row, Learner: req.GetLearner()},
			func() error { return s.confirm(ctx, row) })
		return err
	}
	var admission, leaderAdmissions []byte
	if m.Auth == nil {
		err = add()
	} else {
		admission, err = m.Auth.Admit(ctx, req, add)
		leaderAdmissions = m.Auth.Guard.Keyring.LeaderAdmissions()
	}
	if err != nil {
		return nil, err
	}
	return &kvv1.AdmitResponse{
		ClusterId:   joined.GetClusterId(),
		ClusterName: joined.GetClusterName(),
		Members:     m.Manager.Machine.Members(),
		Admission:   admission,
		Migrated:    joined.GetMigrated(),
		Founders:    m.Opening.Founders(),

		LeaderAdmissions: leaderAdmissions,
	}, nil
}

// confirm returns ErrNodeUnreachable unless a node answers at the client address that it advertises, and has this node's secret.
// It returns ErrVersion if that node is too old.
func (s *Service) confirm(ctx context.Context, row *kvv1.Member) error {
	ctx, cancel := context.WithTimeout(ctx, s.patience())
	defer cancel()
	found, err := s.describe(ctx, row.GetKvAddress(), new(kvv1.DescribeRequest))
	switch {
	case errors.Is(err, kverr.ErrVersion):
		return kverr.TooOld("the node at " + row.GetKvAddress())
	case err != nil:
		return kverr.ErrNodeUnreachable.Withf("the leader %q cannot confirm the advertised address: %v", s.Self.GetName(), err)
	case members.ServerID(found.GetSelf()) != members.ServerID(row):
		return kverr.ErrNodeUnreachable.Withf("the leader %q reaches another node, %q, at the advertised address %s",
			s.Self.GetName(), found.GetSelf().GetName(), row.GetKvAddress())
	default:
		return nil
	}
}
