// Package admin has the gRPC services for operators, Cluster and Backups. With them, operators inspect a node and its
// resources, and change its cluster. A node without a cluster serves them, too.
package admin

import (
	"context"
	"time"

	"kv/node/clock"
	"kv/node/compactor"
	"kv/node/diag"
	"kv/node/fsm"
	"kv/node/members"

	"kv/node/server"

	"kv/node/storage"
	"kv/node/watch"
	kvv1 "kv/proto/kv/v1"
)

// Node is the life cycle of the node that serves.
type Node interface {
	// Cluster returns the ID and the name of the node's cluster, "" while it has none.
	Cluster() (id, name string)
	// JoinAs makes a waiting node a member of the cluster at one of the client addresses. With learner, it
	// stays a learner.
	JoinAs(ctx context.Context, addrs []string, learner bool) error
	// Err returns the error that has stopped the node.
	Err() error
}

// Config is what the service knows of its node, with or without a cluster. All fields are required.
type Config struct {
	Node     Node
	Self     *kvv1.Member
	Settings Settings
	Events   *diag.Events
	Counts   *server.Counts // of clients' requests

	Clock    *clock.Clock // measures how long the member waits for others; nil is the ordinary time
	Now      func() time.Time
	Started  time.Time
	Joined   <-chan struct{} // closed when the node has a member
	Stopping <-chan struct{} // closed when the node begins to stop

	// Member returns the node's member, even if it has stopped; nil while there is none.
	Member func() *Member
	// Running returns the member, or why there is none that runs.
	Running func() (*Member, error)
	// Resources returns what a member with a state can run out of.
	Resources func(fsm.Stats) *kvv1.Resources
	// LastBackup returns the Unix time of the last full backup in milliseconds, 0 for none.
	LastBackup func() int64
	// CheckPeers returns what a member finds at the addresses of its -peers; nil if it has none.
	CheckPeers func(context.Context, *members.Replica) *kvv1.PeerCheck
}

// Member has the parts of a member that operators inspect or control.
type Member struct {
	*members.Replica
	Roster       *members.Roster
	Manager      *members.Manager
	Registration *members.Registration
	Forwarder    *server.Forwarder
	Log          *storage.Log
	Recorder     *diag.Recorder
	Watches      *watch.Hub
	// OtherCluster returns an address of -join at which another cluster answers, "" for none.
	OtherCluster func() string
	// OtherClusters returns the clusters that `kv recover` has split from this one, and that were heard lately.
	OtherClusters func() []*kvv1.OtherCluster
	// Limits returns the quota and the limits of the history that apply while this member leads.
	Limits func() (quota uint64, history compactor.Limits)
}

// Service is the service Cluster.
type Service struct {
	cfg     Config
	hashing chan struct{} // a semaphore of one: hashing reads the whole state
}

// New returns the service of a node.
func New(cfg Config) *Service { return &Service{cfg: cfg, hashing: make(chan struct{}, 1)} }

// header returns the header of a response of this node, which may have no cluster.
func (s *Service) header() *kvv1.Header {
	m, err := s.cfg.Running()
	if err != nil {
		return &kvv1.Header{Member: s.cfg.Self.GetName()}
	}
	return m.Header(0)
}
