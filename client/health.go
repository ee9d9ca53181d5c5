package client

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"kv/client/internal/route"
	"kv/internal/quorum"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// healthTimeout bounds the answer of one member to Health.
	healthTimeout = time.Second
	// healthDelay is how long Health waits for the other members once a leader with a majority has
	// answered.
	healthDelay = 250 * time.Millisecond
)

// Health is the state of the cluster at a glance.
type Health struct {
	ClusterName string
	ClusterID   string
	// Leader is the leader; its Name is empty if there is none.
	Leader Leader
	// Voters is the number of voters.
	Voters int
	// Reachable is the number of voters that the leader is in contact with, including itself.
	// Without a leader, it is the number of voters that answered this client.
	Reachable int
	// Quorum: there is a leader, and it is in contact with a majority.
	Quorum bool
	// Member is the member in use: of those that answered, the one that a call tries first. Role
	// and Term are its own.
	Member string
	Role   Role
	Term   uint64
	// Etcd: the cluster is etcd, whose leader does not say which members it reaches. Reachable counts those that
	// answer this client, and the leader.
	Etcd bool
}

// Health asks all members about the cluster. Each has a second to answer, and less once a leader
// with a majority has answered. Errors: ErrUnreachable if no member answers, ErrNotKV if that is
// because of a wrong address, and ErrClusterMismatch.
func (c *Client) Health(ctx context.Context) (Health, error) {
	asked := c.router.Addresses()
	reports := c.askAll(ctx, nil, asked)
	if err := c.learnFrom(reports); err != nil {
		return Health{}, err
	}
	if others := missing(c.router.Addresses(), asked); len(others) > 0 {
		reports = c.askAll(ctx, reports, others)
	}
	h, ok := assess(reports)
	if !ok {
		var addresses []string
		var errs []error
		for _, r := range reports {
			addresses, errs = append(addresses, r.address), append(errs, r.err)
		}
		return Health{}, c.router.WithEnd(ctx, route.Unreachable(addresses, errs))
	}
	for _, address := range c.router.Addresses() {
		if i := slices.IndexFunc(reports, func(r report) bool { return r.address == address && r.status != nil }); i >= 0 {
			s := reports[i].status
			h.Member, h.Role, h.Term = s.GetSelf().GetName(), RoleOf(s.GetRole()), s.GetHeader().GetTerm()
			break
		}
	}
	if h.Etcd = c.cfg.Etcd.HasCluster(h.ClusterID); h.Etcd {
		h.Quorum = h.Leader.Name != "" // a leader of etcd without a majority steps down
	}
	return h, nil
}

// report is what one member says about itself and about the cluster.
type report struct {
	address string
	status  *kvv1.StatusResponse  // nil if it did not answer
	members *kvv1.MembersResponse // nil if it did not answer
	err     error                 // of the status
}

// learnFrom learns the cluster and its members from the first reports.
func (c *Client) learnFrom(reports []report) error {
	var members *kvv1.MembersResponse
	headers := make(map[string]*kvv1.Header)
	for _, r := range reports {
		if r.status != nil {
			headers[r.address] = r.status.GetHeader()
		}
		if r.members != nil && (members == nil || r.members.GetFromLeader()) {
			members = r.members
		}
	}
	if err := c.router.Identify(headers); err != nil {
		return err
	}
	c.router.Learn(members)
	return nil
}

// missing returns the addresses that are not known.
func missing(addresses, known []string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return slices.Contains(known, a) })
}

// askAll adds the reports of the members at addresses.
func (c *Client) askAll(ctx context.Context, reports []report, addresses []string) []report {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan report, len(addresses))
	for _, a := range addresses {
		go func() { answers <- c.ask(ctx, a) }()
	}
	first := len(reports)
	reports = append(reports, make([]report, len(addresses))...)
	for range addresses {
		r := <-answers
		reports[first+slices.Index(addresses, r.address)] = r
		if h, _ := assess(reports); h.Quorum {
			time.AfterFunc(healthDelay, cancel)
		}
	}
	return reports
}

func (c *Client) ask(ctx context.Context, address string) report {
	c.router.Connect(ctx, address)
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	r := report{address: address, status: new(kvv1.StatusResponse), members: new(kvv1.MembersResponse)}
	var wg sync.WaitGroup
	wg.Go(func() {
		if c.router.Ask(ctx, address, kvv1.Cluster_Members_FullMethodName, new(kvv1.MembersRequest), r.members) != nil {
			r.members = nil
		}
	})
	if r.err = c.router.Ask(ctx, address, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest), r.status); r.err != nil {
		r.status = nil
	}
	wg.Wait()
	return r
}

// assess puts reports together. It returns false if there is none. It does no I/O.
func assess(reports []report) (h Health, ok bool) {
	var leader, any *report
	var highest uint64
	answered := make(map[string]*kvv1.Header) // by member
	for i := range reports {
		r := &reports[i]
		if r.status == nil {
			continue
		}
		term := r.status.GetHeader().GetTerm()
		highest = max(highest, term)
		answered[r.status.GetSelf().GetName()] = r.status.GetHeader()
		if any == nil || any.members == nil {
			any = r
		}
		if r.status.GetRole() == kvv1.Role_ROLE_LEADER && (leader == nil || term > leader.status.GetHeader().GetTerm()) {
			leader = r
		}
	}
	if any == nil {
		return Health{}, false
	}
	first := cmp.Or(leader, any).status
	h = Health{ClusterName: first.GetClusterName(), ClusterID: first.GetHeader().GetClusterId()}
	var m *kvv1.MembersResponse // from the leader
	switch i := slices.IndexFunc(reports, isFromLeader); {
	case leader != nil:
		m = leader.members
		h.Leader = Leader{Name: leader.status.GetSelf().GetName(), Address: leader.address, Term: leader.status.GetHeader().GetTerm()}
	case i >= 0:
		m = reports[i].members
		h.Leader = leaderOf(m.GetHeader().GetLeader())
	default:
		h.Voters, h.Reachable = countVoters(any.members, func(m *kvv1.MemberStatus) bool { return answered[m.GetMember().GetName()] != nil })
		return h, true
	}
	h.Voters, h.Reachable = countVoters(m, func(m *kvv1.MemberStatus) bool {
		name := m.GetMember().GetName()
		follows := answered[name].GetLeader().GetName() == h.Leader.Name && answered[name].GetTerm() == h.Leader.Term
		return m.GetReachable() || name == h.Leader.Name || m.GetNeverContacted() && follows // a new leader has not contacted anyone
	})
	h.Quorum = h.Leader.Term == highest && m.GetFromLeader() && h.Reachable >= quorum.Majority(h.Voters)
	return h, true
}

// isFromLeader reports whether a member has forwarded the answer of a leader, which may not be
// reachable from here.
func isFromLeader(r report) bool {
	return r.status != nil && r.members.GetFromLeader() && r.members.GetHeader().GetLeader().GetName() != ""
}

// countVoters returns the number of voters, and how many of them are reachable.
func countVoters(m *kvv1.MembersResponse, isReachable func(*kvv1.MemberStatus) bool) (voters, reachable int) {
	for _, s := range m.GetMembers() {
		if s.GetVoter() {
			voters++
			if isReachable(s) {
				reachable++
			}
		}
	}
	return voters, reachable
}

const (
	// changeWait is how long a member waits for a change before it answers.
	changeWait = 20 * time.Second
	// changePause is the pause before a member is asked again.
	changePause = time.Second
)

// Changed returns when the Health of the cluster may have changed since the last call. The first
// call returns when a member has answered, or has failed to. The members report changes; the client
// does not poll them. Errors: ErrTimeout and ErrCanceled when ctx ends. Only one goroutine at a
// time may call it.
func (c *Client) Changed(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	addresses := c.router.Addresses()
	changed := make(chan struct{}, len(addresses))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for _, a := range addresses {
		wg.Go(func() {
			if c.awaitChange(ctx, a) {
				changed <- struct{}{}
			}
		})
	}
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return kverr.From(ctx.Err())
	case <-c.router.Done():
		return ErrCanceled.WithCause(ErrClosed)
	}
}

// awaitChange returns true when the state of the member at an address has changed, false when ctx
// has ended.
func (c *Client) awaitChange(ctx context.Context, address string) bool {
	for ctx.Err() == nil {
		last, known := c.versions.Load(address)
		seen, _ := last.(uint64)
		longest := changeWait
		if !known {
			longest = 0
		}
		now := c.version(ctx, address, seen, longest)
		if ctx.Err() != nil {
			return false
		}
		if !known || now != seen {
			c.versions.Store(address, now)
			return true
		}
		wait.Sleep(ctx, changePause)
	}
	return false
}

// version returns the state version of the member at an address when it is another than seen, or
// after wait. It is 0 if the member does not answer.
func (c *Client) version(ctx context.Context, address string, seen uint64, wait time.Duration) uint64 {
	ctx, cancel := context.WithTimeout(ctx, wait+healthTimeout)
	defer cancel()
	req, resp := &kvv1.StatusRequest{WaitMs: uint64(wait.Milliseconds()), SeenVersion: seen}, new(kvv1.StatusResponse)
	if c.router.Ask(ctx, address, kvv1.Cluster_Status_FullMethodName, req, resp) != nil {
		return 0
	}
	return resp.GetStateVersion()
}
