package route

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// lookEvery is the least time between two questions to a member about the leader, and lookWithin bounds one.
	lookEvery  = 100 * time.Millisecond
	lookWithin = time.Second
)

// lookout finds out for requests that have no answer whether the cluster has elected another leader. One that is frozen
// or cut off neither answers nor breaks the connection, and would keep them for half of their time.
type lookout struct {
	electedAt atomic.Pointer[time.Time] // when a member last named a leader of a higher term; nil for never
	asking    sync.Map                  // the addresses that are being asked, or were a moment ago
}

// leaderChangedSince reports whether a new leader was found after a time. It starts to look for one, and does not wait.
func (r *Router) leaderChangedSince(sent time.Time) bool {
	if at := r.members.lookout.electedAt.Load(); at != nil && at.After(sent) {
		return true
	}
	for _, address := range r.members.order() {
		if _, busy := r.members.lookout.asking.LoadOrStore(address, true); !busy {
			r.Go(func(ctx context.Context) { r.askForLeader(ctx, address) })
		}
	}
	return false
}

// askForLeader notes the leader that a member names. A failure says nothing about the order of the addresses.
func (r *Router) askForLeader(ctx context.Context, address string) {
	defer r.members.lookout.asking.Delete(address)
	if c, e := r.pool.get(address); e == nil {
		q := request{method: kvv1.Cluster_Status_FullMethodName}
		q.send = unary(q.method, new(kvv1.StatusRequest), new(kvv1.StatusResponse))
		if h, _, err := r.send(ctx, c, &q, lookWithin); err == nil && h.GetClusterId() == r.members.clusterID() {
			l := h.GetLeader()
			r.members.noteLeader(kverr.Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()})
		}
	}
	_ = r.wait(ctx, time.Time{}, lookEvery, nil) // an error means that the Router is closed
}
