package route

import (
	"cmp"

	"kv/internal/dial"
	"kv/internal/requestid"
	"kv/proto/kverr"
)

// Forget lets the next request find out which cluster is at the addresses, as the first one did. Requests in progress
// make no further attempt: they were meant for the old cluster.
func (r *Router) Forget() {
	r.members.mu.Lock()
	r.leaveCluster()
	r.members.mu.Unlock()
	r.pool.endBackoff()
}

// leaveCluster ends all that belongs to the Router's cluster. r.members.mu is held.
func (r *Router) leaveCluster() {
	r.members.forget()
	r.sessions.Store(requestid.NewTable())
	r.succession.seen.Store(0)
	close(r.members.left)
	r.members.left = make(chan struct{})
}

// ClusterID returns the ID of the Router's cluster, or "" while that is not known.
func (r *Router) ClusterID() string { return r.members.clusterID() }

// Left returns a channel that is closed when the Router leaves its present cluster.
func (r *Router) Left() <-chan struct{} {
	r.members.mu.Lock()
	defer r.members.mu.Unlock()
	return r.members.left
}

// outdated returns an error if the Router has forgotten the cluster of a request.
func (r *Router) outdated(q *request) *kverr.Error {
	isForOther := q.Cluster != "" && q.Cluster != cmp.Or(r.members.clusterID(), q.Cluster)
	if q.sessions == r.sessions.Load() && !isForOther {
		return nil
	}
	return kverr.ErrClusterMismatch.Withf("the cluster was replaced during this call").WithOutcome(kverr.NotDone)
}

// forget forgets all that was learned from a cluster. m.mu is held.
func (m *members) forget() {
	m.identified.Store(false)
	m.applied.Store(0)
	clear(m.clusters)
	clear(m.reached)
	clear(m.confirmed)
	m.id, m.identification, m.mismatch = "", nil, nil
	m.table, m.sorted, m.last, m.failed, m.suspects = nil, nil, "", "", nil
	m.leader, m.relay, m.askFrom, m.term = kverr.Leader{}, member{}, 0, 0
	m.lookout.election.Store(nil)
	m.lookout.named.Clear()
}

// endBackoff dials the addresses that have failed again now.
func (p *pool) endBackoff() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		dial.EndBackoff(c.grpc)
	}
}
