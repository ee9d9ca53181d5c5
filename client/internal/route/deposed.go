package route

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"kv/proto/kverr"
)

const (
	// suspectAfter is how long a unary call waits for its answer before the first question.
	suspectAfter = 500 * time.Millisecond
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

// askForLeader notes the leader that a member names.
func (r *Router) askForLeader(ctx context.Context, address string) {
	defer r.members.lookout.asking.Delete(address)
	if l := r.look(ctx, address).GetHeader().GetLeader(); l != nil {
		r.members.noteLeader(kverr.Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()})
	}
	_ = r.wait(ctx, time.Time{}, lookEvery, nil) // an error means that the Router is closed
}

// followsLeader reports whether an attempt at a request should end when another leader is found.
func (r *Router) followsLeader(q *request) bool {
	return q.At == "" && q.Kind != Once && !q.Local && q.Attempt == 0 && !r.cfg.Anonymous
}

// untilDeposed returns a context that also ends, as by a timeout, when a new leader is found. It is for a unary call
// what mux.Call.Obsolete is on the stream.
func (r *Router) untilDeposed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	sent := time.Now()
	suspicion := time.AfterFunc(suspectAfter, func() {
		for !r.leaderChangedSince(sent) {
			if r.wait(ctx, time.Time{}, lookEvery/2, nil) != nil {
				return
			}
		}
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() {
		suspicion.Stop()
		cancel(nil)
	}
}
