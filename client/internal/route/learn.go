package route

import (
	"context"
	"sync/atomic"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// A client may outlive all members that it began with, so it keeps asking for the members. It asks after the first
// answer under each leader. Members also come and go without an election, so it refreshes the list while it is in use.
// Only a message from the cluster starts a question: a client that does nothing sends nothing.
const (
	// learnTimeout bounds a question for the members.
	learnTimeout = 2 * time.Second
	// An answer starts a refresh if the last question is older than refreshAfterAnswer. So a client that sends a
	// request at any fixed interval of up to 10 s knows a new member within 10 s.
	refreshAfterAnswer = 5 * time.Second
	// refreshAfterMessage is the same for a message of a stream. A watch gets one each second, so it can ask later.
	refreshAfterMessage = 8 * time.Second
	// learnPatience is how long after the start of a question AwaitMembers stops waiting for its answer.
	learnPatience = time.Second
)

// learning is the state of a Router's questions for the members.
type learning struct {
	last atomic.Pointer[question] // nil before the first
	// listedAt is the applied index in the last list of members. It is 0 if that list was not a leader's.
	listedAt atomic.Uint64
}

// question is a request for the members that runs in the background.
type question struct {
	began time.Time
	done  chan struct{} // closed when the request has failed, or the Router has learned from its answer
}

func newQuestion() *question { return &question{began: time.Now(), done: make(chan struct{})} }

// answered learns from the header of an answer, and asks for the members if that is due.
func (r *Router) answered(address string, q *request, h *kvv1.Header) error {
	newLeader, err := r.members.answered(address, q, h)
	if err == nil {
		r.succession.heard(h)
	}
	switch {
	case err != nil, r.cfg.Anonymous:
	case newLeader:
		r.askForMembers(address)
	case q.At == "":
		r.refreshMembers(address, h, refreshAfterAnswer)
	}
	return err
}

// askForMembers asks an address for the members, so that one address is enough to find all of them.
func (r *Router) askForMembers(address string) {
	asked := newQuestion()
	r.learning.last.Store(asked)
	r.Go(func(ctx context.Context) {
		defer close(asked.done)
		ctx, cancel := context.WithTimeout(ctx, learnTimeout)
		defer cancel()
		m := new(kvv1.MembersResponse)
		if err := r.Ask(ctx, address, kvv1.Cluster_Members_FullMethodName, new(kvv1.MembersRequest), m); err != nil {
			r.cfg.Logger.Debug("learn members", "address", address, "error", err)
			return
		}
		r.Learn(m)
	})
}

// refreshMembers is called with the header of a message from an address. It asks that address for the members if the
// last question is older than maxAge. The client is working, so a refresh must do no harm: its failure changes nothing,
// and only the list of the current leader counts. Any other member's list may lack the newest members.
func (r *Router) refreshMembers(address string, h *kvv1.Header, maxAge time.Duration) {
	last := r.learning.last.Load()
	if last != nil && time.Since(last.began) < maxAge {
		return
	}
	// Each change of the members is a log entry, so a cluster without new entries needs no question.
	isUseless := h != nil && (h.GetAppliedIndex() == r.learning.listedAt.Load() || h.GetLeader() == nil)
	if isUseless || r.cfg.Etcd.Has(address) { // in etcd, each member answers with its own list
		return
	}
	asked := newQuestion()
	if !r.learning.last.CompareAndSwap(last, asked) {
		return
	}
	r.Go(func(ctx context.Context) {
		defer close(asked.done)
		const method = kvv1.Cluster_Members_FullMethodName
		m := r.peek[kvv1.MembersResponse](ctx, address, method, new(kvv1.MembersRequest), learnTimeout)
		if m.GetFromLeader() && m.GetHeader().GetTerm() >= r.members.leaderTerm() {
			r.Learn(m)
		}
	})
}

// Learn takes over the members of an answer.
func (r *Router) Learn(m *kvv1.MembersResponse) {
	r.members.learn(m)
	if !m.GetFromLeader() {
		r.learning.listedAt.Store(0)
		return
	}
	r.learning.listedAt.Store(m.GetHeader().GetAppliedIndex())
	if r.cfg.Learned != nil {
		r.cfg.Learned(m, r.members.reachedBy(m.GetHeader().GetClusterId()))
	}
}

// AwaitMembers waits a moment for the answer to a question for the members, if one is under way. It sends nothing.
func (r *Router) AwaitMembers() {
	if last := r.learning.last.Load(); last != nil {
		_ = r.await(context.Background(), last.began.Add(learnPatience), last.done) // the answer is optional
	}
}
