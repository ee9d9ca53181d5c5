package node

import (
	"cmp"
	"context"
	"time"

	"kv/internal/wait"
	"kv/node/fsm"
	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Stats is what a node measures, for monitoring. All counters begin at 0 when the node starts.
type Stats struct {
	// Status is the answer of Cluster.Status.
	Status *kvv1.StatusResponse
	// Voters is the number of voters, and ReachableVoters of those that answer. Only the leader knows the latter;
	// it is 0 on other members.
	Voters, ReachableVoters int
	// LeaderChanges is how often the node has learned of a leader.
	LeaderChanges uint64
	// Learners and ReachableLearners are the same for the members without a vote.
	Learners, ReachableLearners int
	// Replacements is the number of members that returned without their data, and that the node replaced as the leader.
	Replacements uint64
	// Syncs has the fsyncs of Raft's log and vote, and Writes the writes that the node has completed as the leader.
	Syncs, Writes *speed.Histogram
	// Failures has the numbers of clients' requests that failed, by kverr.Error.Reason.
	Failures map[string]uint64
	// Connections is the number of connections to the client port.
	Connections int
	// Stalls is the number of disk operations for which the member has waited for more than a second.
	Stalls uint64
	// CertificateExpiry is when the member's certificate or the first of its issuers expires; zero if it has none.
	CertificateExpiry time.Time
}

// Stats returns what the node measures. It sends nothing to other members.
func (n *Node) Stats() Stats {
	status, _ := n.cluster.Status(context.Background(), &kvv1.StatusRequest{}) // never fails
	counts := n.server.Gate().Counts
	s := Stats{
		Status:      status,
		Stalls:      n.monitor.Stalls(),
		Syncs:       &n.syncs,
		Writes:      counts.Writes(),
		Failures:    counts.Failures(),
		Connections: n.server.Connections(),
	}
	m := n.member.Load()
	if m == nil {
		return s
	}
	s.CertificateExpiry = n.monitor.CertificateExpiry()
	s.LeaderChanges = m.recorder.LeaderChanges()
	s.Replacements = m.manager.Replacements()
	for _, server := range m.consensus.Servers() {
		all, reachable := &s.Voters, &s.ReachableVoters
		if !server.Voter {
			all, reachable = &s.Learners, &s.ReachableLearners
		}
		*all++
		if status.GetRole() == kvv1.Role_ROLE_LEADER && (server.ID == m.replica.ID || m.consensus.Follower(server.ID).Answers) {
			*reachable++
		}
	}
	return s
}

// resources returns what a member with a state can run out of.
func (n *Node) resources(state fsm.Stats) *kvv1.Resources {
	r := n.monitor.Report(state)
	r.Connections, r.MaxConnections = uint64(n.server.Connections()), uint64(n.server.MaxConnections())
	if err := n.Live(); err != nil {
		r.Failure = err.Error()
	}
	return r
}

// Live returns why the node does not work: it has stopped, its disk fails or hangs, or its files were deleted. A node
// that waits for a cluster or a leader works.
func (n *Node) Live() error {
	if err := n.Err(); err != nil {
		return err
	}
	if m := n.member.Load(); m != nil {
		return cmp.Or(m.consensus.Status().DiskErr, m.files.Err())
	}
	return nil
}

// Ready returns nil if the node can serve linearizable reads: it reaches a leader that has a majority, and has applied
// what was committed before the call. A new cluster must also have its name, because it refuses puts until then.
// A node with Peers must also vote, so that a rolling restart waits for that, unless it is a permanent learner.
// Errors: ErrWaiting, ErrNoLeader, ErrNoQuorum, ErrStopping, ErrClusterMismatch, ErrNotVoter, and those of ctx.
func (n *Node) Ready(ctx context.Context) error {
	if err := n.catchUp(ctx); err != nil {
		return err
	}
	m := n.member.Load()
	for err := m.version.CheckNamed(); err != nil; err = m.version.CheckNamed() {
		if !wait.Sleep(ctx, m.cfg.HeartbeatTimeout/20) || n.ctx.Err() != nil {
			return err
		}
	}
	if len(n.cfg.Peers) > 0 && !m.hasRole() {
		return kverr.ErrNotVoter.Withf("node %q is still a learner", n.cfg.Name)
	}
	return nil
}
