package peers

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/members/join"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Enter makes a node a member of the cluster that get returns. get is called only if the node has none, and it gets no other
// one meanwhile. Errors: ErrAlreadyMember, ErrStopping, those of get, and those of the disk, which stop the node.
type Enter func(get func() (join.Cluster, error)) error

// Seeker looks for a cluster for a node that has none. It is safe for concurrent use.
type Seeker struct {
	*Peers
	keyring *auth.Keyring // nil in an open cluster
	enter   Enter
	invited chan struct{}

	mu      sync.Mutex // guards what follows
	waiting reason
	inviter string    // the client address of the last leader that has invited this node
	contact string    // the last cluster that this node has had contact with
	since   time.Time // of that contact, or of the start
	asking  bool      // a request to join is under way, so the contact lasts
}

// NewSeeker returns the Seeker of a node that answers at both ports from now on.
func NewSeeker(p *Peers, keyring *auth.Keyring, enter Enter) *Seeker {
	return &Seeker{
		Peers: p, keyring: keyring, enter: enter,
		invited: make(chan struct{}, 1), since: time.Now(),
		waiting: reason{"it looks for one at its peers", p.adviseInit()},
	}
}

// Run returns when the node has a cluster, which closes joined, or when ctx ends.
func (s *Seeker) Run(ctx context.Context, joined <-chan struct{}) {
	for {
		waiting, found := s.seek(ctx)
		if found || ctx.Err() != nil {
			return
		}
		s.report(waiting)
		select {
		case <-time.After(s.ElectionTimeout):
		case <-s.invited:
		case <-joined:
			return
		case <-ctx.Done():
			return
		}
	}
}

// seek asks each peer that has a cluster to add this node. Unless the node then has a cluster, it says why not.
func (s *Seeker) seek(ctx context.Context) (_ reason, found bool) {
	var refused, silent []answer
	empty := []*kvv1.Member{s.Self}
	for a := range s.survey(ctx, s.candidates()) {
		switch {
		case a.err != nil:
			silent = append(silent, a)
		case a.GetClusterId() == "":
			empty = append(empty, a.GetSelf())
		case !advertises(a.GetSelf(), a.address) && !slices.Equal(a.GetPeers(), s.List): // it may belong to another cluster
			a.err = misled(a)
			silent = append(silent, a)
		default:
			a.err = s.enter(func() (join.Cluster, error) { return s.ask(ctx, a) })
			if a.err == nil || errors.Is(a.err, kverr.ErrAlreadyMember) {
				return reason{}, true
			}
			refused = append(refused, a)
		}
	}
	return s.explain(ctx, refused, silent, empty), false
}

// candidates returns the addresses at which there may be a cluster.
func (s *Seeker) candidates() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.List)
	if s.inviter != "" && !slices.Contains(all, s.inviter) {
		all = append(all, s.inviter)
	}
	return slices.DeleteFunc(all, func(address string) bool { return advertises(s.Self, address) })
}

// ask asks a member to add this node.
func (s *Seeker) ask(ctx context.Context, member answer) (join.Cluster, error) {
	s.setAsking(member.GetClusterId(), true)
	defer s.setAsking(member.GetClusterId(), false)
	ctx, cancel := context.WithTimeout(ctx, 4*s.patience()) // the leader asks this node twice, and may remove a member
	defer cancel()
	if err := join.CheckVersion(s.Learner, member.GetClusterVersion()); err != nil {
		return join.Cluster{}, err
	}
	req := &kvv1.AdmitRequest{Member: s.Self, ExternalCa: s.keyring != nil && s.keyring.External(), Learner: s.Learner}
	var resp *kvv1.AdmitResponse
	err := s.call(member.address, func(conn grpc.ClientConnInterface) (err error) {
		resp, err = kvv1.NewPeersClient(conn).Admit(ctx, req)
		return err
	})
	if err == nil && s.keyring != nil {
		err = s.keyring.SetLeaderAdmissions(resp.GetLeaderAdmissions())
	}
	if err == nil && s.keyring != nil {
		err = s.keyring.SetAdmission(resp.GetAdmission())
	}
	return join.Cluster{
		ID: resp.GetClusterId(), Name: resp.GetClusterName(), Members: resp.GetMembers(), Migrated: resp.GetMigrated(), Founders: resp.GetFounders(),
	}, err
}

// report logs what the node is waiting for, if that has changed.
func (s *Seeker) report(waiting reason) {
	s.mu.Lock()
	changed := s.waiting != waiting
	s.waiting = waiting
	s.mu.Unlock()
	if changed {
		s.Logger.Info("this node has no cluster yet", "why", waiting.why)
	}
}

// Err returns ErrWaiting with what the node is waiting for, and what to do.
func (s *Seeker) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := kverr.ErrWaiting.Withf("node %q does not belong to a cluster yet: %s", s.Self.GetName(), s.waiting.why)
	return e.WithAdvice(s.waiting.advice)
}

// Contacted records that a member of a cluster has called the node.
func (s *Seeker) Contacted(cluster string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cluster != "" {
		s.contact, s.since = cluster, time.Now()
	}
}

func (s *Seeker) setAsking(cluster string, asking bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.contact, s.since, s.asking = cluster, time.Now(), asking
}

// quiet returns the last cluster that the node has had contact with, and for how long it has had none.
func (s *Seeker) quiet() (contact string, _ time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asking {
		return s.contact, 0
	}
	return s.contact, time.Since(s.since)
}

// accept makes Run ask the sender of an invitation at once, unless DNS has misled that.
func (s *Seeker) accept(invitation *kvv1.Invitation) {
	if !advertises(s.Self, invitation.GetTo()) {
		return
	}
	s.Contacted(invitation.GetClusterId())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inviter = canonical(invitation.GetFrom())
	wait.Nudge(s.invited)
}
