package route

import (
	"context"
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// This file keeps requests away from members that have left an attempt without an answer.
//
// An attempt can end without an answer because its member is frozen, or just because its caller has gone. For example,
// n1 is frozen, n2 leads, and a visitor of a web server leaves while a put waits for n2. To tell n1 from n2, the client
// asks each such member for its status, and tries the member last until that question has ended. n2 answers at once.
// n1 stays last until it wakes up or its connection breaks, and without a connection it holds no request.

// suspectTimeout bounds the question. By then, a connection that has been silent all the time is closed.
const suspectTimeout = pingAfter + pingTimeout

// suspect is an address that has left an attempt without an answer, and has not answered anything since.
type suspect struct {
	address string
	since   time.Time
}

// noteSilence notes that the time for an attempt at an address was over. That is a failure of the address.
func (r *Router) noteSilence(address string) {
	r.members.noteFailure(address, true)
	r.askSuspect(address, func(*kvv1.StatusResponse) {})
}

// noteCancellation notes that the caller of a request has canceled an attempt at an address. That is no failure of an
// address that turns out to be the leader's, because no other member would have answered sooner.
func (r *Router) noteCancellation(address string, q *request) {
	if r.cfg.Anonymous || r.members.wasSuspectBefore(address, q.began) { // no question can help
		r.members.noteFailure(address, true)
	}
	r.askSuspect(address, func(status *kvv1.StatusResponse) {
		if status.GetRole() != kvv1.Role_ROLE_LEADER {
			r.members.noteFailure(address, true)
		}
	})
}

// askSuspect makes an address a suspect, unless it is one already, and asks it for its status in the background. ended
// gets the answer, or nil if there is none.
func (r *Router) askSuspect(address string, ended func(*kvv1.StatusResponse)) {
	if r.cfg.Anonymous || !r.members.addSuspect(address) {
		return
	}
	r.Go(func(ctx context.Context) {
		const method = kvv1.Cluster_Status_FullMethodName
		ended(peek[kvv1.StatusResponse](ctx, r, address, method, new(kvv1.StatusRequest), suspectTimeout))
		r.members.mu.Lock()
		defer r.members.mu.Unlock()
		r.members.removeSuspect(address)
	})
}

// addSuspect reports false if the address is a suspect already.
func (m *members) addSuspect(address string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.suspectIndex(address) >= 0 {
		return false
	}
	m.suspects, m.sorted = slices.Insert(m.suspects, 0, suspect{address, time.Now()}), nil
	return true
}

func (m *members) wasSuspectBefore(address string, t time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := m.suspectIndex(address)
	return i >= 0 && !m.suspects[i].since.After(t)
}

// removeSuspect does nothing if the address is no suspect. m.mu is held.
func (m *members) removeSuspect(address string) {
	if i := m.suspectIndex(address); i >= 0 {
		m.suspects, m.sorted = slices.Delete(m.suspects, i, i+1), nil
	}
}

// suspectIndex returns the index of an address in m.suspects, or -1. m.mu is held.
func (m *members) suspectIndex(address string) int {
	return slices.IndexFunc(m.suspects, func(s suspect) bool { return s.address == address })
}
