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
// n1 stays last until it wakes up, or until a new connection to it has failed. From then on, attempts fail at once.

// suspectTimeout bounds a question. By then, a connection that has been silent all the time is closed.
const suspectTimeout = pingAfter + pingTimeout

// suspect is an address that has left an attempt without an answer, and has not answered anything since.
type suspect struct {
	address string
	since   time.Time
}

// signOfLife is the last answer of a suspect to its question.
type signOfLife struct {
	status *kvv1.StatusResponse
	at     time.Time
}

// noteSilence notes that the time for an attempt at an address was over. That is a failure of the address.
func (r *Router) noteSilence(address string) {
	r.members.noteFailure(address, true)
	r.askSuspect(address, func(*kvv1.StatusResponse) {})
}

// noteCancellation notes that the caller of a request has canceled an attempt at an address. That is no failure of a
// member that then answers as the leader, unless the member was a suspect before the request began.
func (r *Router) noteCancellation(address string, q *request) {
	// An anonymous client may not ask, and the members of etcd do not say where a successor of the leader is.
	if r.cfg.Anonymous || r.cfg.Etcd.Has(address) || r.members.wasSuspectAt(address, q.began) {
		r.members.noteFailure(address, true)
	}
	mayFollowLeader := q.At == ""
	r.askSuspect(address, func(status *kvv1.StatusResponse) {
		switch {
		case status.GetRole() != kvv1.Role_ROLE_LEADER:
			r.members.noteFailure(address, true)
		case mayFollowLeader:
			r.lookForLeader() // a leader whose disk hangs does not know that it has a successor
		}
	})
}

// askSuspect makes an address a suspect, and asks it for its status in the background. ended gets the answer, or nil if
// there is none. If the address is a suspect already, askSuspect does nothing. If the address has answered within the
// last lookEvery, ended gets that answer instead, so that a slow member gets few questions.
func (r *Router) askSuspect(address string, ended func(*kvv1.StatusResponse)) {
	found, _ := r.members.lookout.alive.Load(address)
	if last, ok := found.(signOfLife); ok && time.Since(last.at) < lookEvery {
		ended(last.status)
		return
	}
	if r.cfg.Anonymous || !r.members.addSuspect(address) {
		return
	}
	r.Go(func(ctx context.Context) {
		const method = kvv1.Cluster_Status_FullMethodName
		var status *kvv1.StatusResponse
		for i := 0; i < 2 && status == nil; i++ { // if the connection has broken, the second question dials again
			status = r.peek[kvv1.StatusResponse](ctx, address, method, new(kvv1.StatusRequest), suspectTimeout)
		}
		if status != nil {
			r.members.lookout.alive.Store(address, signOfLife{status, time.Now()})
		}
		ended(status)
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

// wasSuspectAt reports whether an address is a suspect, and has been one since a time.
func (m *members) wasSuspectAt(address string, t time.Time) bool {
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
