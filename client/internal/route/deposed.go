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
	named    sync.Map                 // by address, the term of the leader that it has last named when asked
	alive    sync.Map                 // by address, a signOfLife; see silence.go
}

// leaderChangedSince reports whether a new leader was found after a time. It starts to look for one, and does not wait.
func (r *Router) leaderChangedSince(sent time.Time) bool {
	if news := r.members.lookout.election.Load(); news != nil && news.heardAt.After(sent) {
		return true
	}
	r.lookForLeader()
	return false
}

// obsoleteAt returns what ends an attempt at an address; see mux.Call.Obsolete. The first leader that a client hears of
// may be the one that is already working on the request. So that news leaves the attempt at a member that agrees.
func (r *Router) obsoleteAt(q *request, address string) func(sent time.Time) bool {
	if q.election != nil {
		return r.obsolete
	}
	return func(sent time.Time) bool {
		news := r.members.lookout.election.Load()
		term, _ := r.members.lookout.named.Load(address)
		// Ask last, so that all members have until the next check to answer. Otherwise a follower's answer could end
		// the attempt a moment before the leader's own answer arrives.
		r.lookForLeader()
		return news != nil && news.heardAt.After(sent) && term != news.term
	}
}

// lookForLeader begins to ask all addresses for the leader.
func (r *Router) lookForLeader() {
	for _, address := range r.members.order() {
		if _, busy := r.members.lookout.asking.LoadOrStore(address, true); !busy {
			r.Go(func(ctx context.Context) { r.askForLeader(ctx, address) })
		}
	}
}

// askForLeader notes the leader that a member names.
func (r *Router) askForLeader(ctx context.Context, address string) {
	defer r.members.lookout.asking.Delete(address)
	if l := r.look(ctx, address).GetHeader().GetLeader(); l != nil {
		r.members.lookout.named.Store(address, l.GetTerm())
		// A member that has missed the last election must not bring back the old leader.
		if news := r.members.lookout.election.Load(); news == nil || l.GetTerm() >= news.term {
			leader := kverr.Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()}
			r.members.noteLeader(leader, address)
		}
	}
	_ = r.wait(ctx, time.Time{}, lookEvery, nil) // an error means that the Router is closed
}

// followsLeader reports whether an attempt at a request should end when another leader is found.
func (r *Router) followsLeader(q *request) bool {
	return q.At == "" && q.Kind != Once && !q.Local && q.AttemptTimeout == 0 && !r.cfg.Anonymous
}
