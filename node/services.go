package node

import (
	"context"

	"google.golang.org/protobuf/proto"

	"kv/node/connlimit"
	"kv/node/etcd"
	"kv/node/lease"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// newServer makes the server of the client port. It serves before the node is a member, so each call looks
// for the member.
func (n *Node) newServer() {
	counts := server.NewCounts()
	gate := &server.Gate{
		ClusterID: func() string { return n.identity().ClusterID },
		Leads: func() bool {
			m := n.member.Load()
			return m != nil && m.consensus.IsLeader()
		},
		Forward: func(ctx context.Context, method string, req, resp proto.Message) error {
			m, err := n.currentMember()
			if err != nil {
				return err
			}
			return m.forward(ctx, method, req, resp)
		},
		WriteFailed: func(err error) {
			term, _ := n.Leads()
			n.cfg.Events.AddFailedWrites(err, term, 1)
			n.noteFailedWrite(err)
		},
		Guard:     n.guard,
		Limits:    n.cfg.Limits,
		Admission: server.NewAdmission(n.cfg.Bounds, nil),
		Counts:    counts,
		Logger:    n.cfg.Logger,
	}
	ofMember := func(service func(*member) any) func() (any, error) {
		return func() (any, error) {
			m, err := n.servingMember()
			if err != nil {
				return nil, err
			}
			return service(m), nil
		}
	}
	n.cluster = &clusterService{node: n, counts: counts, hashing: make(chan struct{}, 1)}
	n.server = server.New(gate, []server.Service{
		{Desc: &kvv1.KV_ServiceDesc, Implementation: ofMember(func(m *member) any { return m.kv })},
		{Desc: &kvv1.Leases_ServiceDesc, Implementation: ofMember(func(m *member) any { return leaseService{m.kv, m.lessor} })},
		{Desc: &kvv1.Cluster_ServiceDesc, Implementation: func() (any, error) { return n.cluster, nil }},
		{Desc: &kvv1.Auth_ServiceDesc, Implementation: n.authService},
	}, connlimit.Limits{})
	etcd.Register(etcd.Config{
		Server: n.server,
		Member: func() (etcd.Member, error) {
			m, err := n.servingMember()
			if err != nil {
				return etcd.Member{}, err
			}
			return etcd.Member{KVConfig: &m.kv.KVConfig, Watches: m.watches, LastIndexAtStart: m.lastIndexAtStart}, nil
		},
		Self:            n.self,
		Hosts:           n.cfg.hosts(),
		Live:            n.Live,
		Secured:         n.guard != nil,
		MaxRequestBytes: n.cfg.Limits.MessageBytes(),
		ElectionTimeout: n.cfg.ElectionTimeout,

		AnyPassword:           n.cfg.AnyPassword,
		FailInterruptedWrites: n.cfg.FailInterruptedWrites,
	})
}

// currentMember returns the member, or the reason why there is none: the node has stopped, is still
// starting (ErrNoLeader, as this passes), or belongs to no cluster (ErrWaiting).
func (n *Node) currentMember() (*member, error) {
	if err := n.Err(); err != nil {
		return nil, kverr.ErrStopping.Withf("node %q stopped: %v", n.cfg.Name, err)
	}
	if m := n.member.Load(); m != nil {
		return m, nil
	}
	if n.cfg.Bootstrap || n.identity().ClusterID != "" {
		return nil, kverr.ErrNoLeader.Withf("node %q is starting", n.cfg.Name)
	}
	return nil, kverr.ErrWaiting.Withf("node %q does not belong to a cluster yet", n.cfg.Name)
}

// leaseService is the service Leases. Leases are granted and revoked like keys are written.
type leaseService struct {
	*server.KV
	*lease.Lessor
}

var _ kvv1.LeasesServer = leaseService{}
