package route

import (
	"kv/internal/requestid"
	"kv/proto/kverr"
)

// Forget lets the next request find out which cluster is at the addresses, as the first one did. Requests in progress
// make no further attempt: they were meant for the old cluster.
func (r *Router) Forget() {
	r.sessions.Store(requestid.NewTable())
	r.members.forget()
	r.pool.endBackoff()
}

// outdated returns an error if the Router has forgotten the cluster of a request.
func (r *Router) outdated(q *request) *kverr.Error {
	if q.sessions == r.sessions.Load() {
		return nil
	}
	return kverr.ErrClusterMismatch.Withf("the cluster was replaced during this call").WithOutcome(kverr.NotDone)
}

// forget forgets all that was learned from a cluster.
func (m *members) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.identified.Store(false)
	m.applied.Store(0)
	clear(m.clusters)
	clear(m.reached)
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
		c.grpc.ResetConnectBackoff()
	}
}
