package route

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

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
	election atomic.Pointer[election] // the last one; nil for none
	asking   sync.Map                 // the addresses that are being asked, or were a moment ago
}

// leaderChangedSince reports whether a new leader was found after a time. It starts to look for one, and does not wait.
func (r *Router) leaderChangedSince(sent time.Time) bool {
	if news := r.members.lookout.election.Load(); news != nil && news.deposedAt.After(sent) {
		return true
	}
	for _, address := range r.members.order() {
		if _, busy := r.members.lookout.asking.LoadOrStore(address, true); !busy {
			r.Go(func(ctx context.Context) { r.askForLeader(ctx, address) })
		}
	}
	return false
}

// askForLeader notes the leader that a member names.
func (r *Router) askForLeader(ctx context.Context, address string) {
	defer r.members.lookout.asking.Delete(address)
	if l := r.look(ctx, address).GetHeader().GetLeader(); l != nil {
		r.members.noteLeaderFrom(kverr.Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()}, address)
	}
	_ = r.wait(ctx, time.Time{}, lookEvery, nil) // an error means that the Router is closed
}

// followsLeader reports whether an attempt at a request should end when another leader is found.
func (r *Router) followsLeader(q *request) bool {
	return q.At == "" && q.Kind != Once && !q.Local && q.Attempt == 0 && !r.cfg.Anonymous
}
