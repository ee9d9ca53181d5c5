package route

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"kv/internal/dial"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// This file moves a Router with Config.Reconnect to the successor of its cluster, which a restore or kv recover has
// made. A request only starts the search. The search has its own goroutine and asks all addresses itself, so its
// result does not depend on the deadline of any request.

// surveyInterval is the pause between two questions to all addresses.
const surveyInterval = 500 * time.Millisecond

// ErrReconnecting is the cause of an ErrClusterMismatch that later requests may not get.
var ErrReconnecting = errors.New("the client is reconnecting")

// Replacement has the fields of client.Replacement.
type Replacement struct {
	OldID, NewID             string
	OldRevision, NewRevision uint64
}

// succession is the state of the search for a successor.
type succession struct {
	seen      atomic.Uint64 // the highest revision in an answer
	searching atomic.Bool
	declined  atomic.Bool // a successor was declined, and the Router's own cluster has not answered since
	excluded  sync.Map    // the IDs of the clusters that were left or declined
}

// heard notes an answer of the Router's own cluster.
func (s *succession) heard(h *kvv1.Header) {
	for seen := s.seen.Load(); seen < h.GetRevision(); seen = s.seen.Load() {
		s.seen.CompareAndSwap(seen, h.GetRevision())
	}
	if s.declined.Load() {
		s.declined.Store(false)
	}
}

// noteMismatch starts the search if an error says that another cluster has answered. It returns the error, with the
// cause ErrReconnecting if the search may help.
func (r *Router) noteMismatch(e *kverr.Error) *kverr.Error {
	if r.cfg.Reconnect == nil || !e.Is(kverr.ErrClusterMismatch) || r.members.clusterID() == "" {
		return e
	}
	if r.succession.searching.CompareAndSwap(false, true) {
		r.Go(r.searchSuccessor)
	}
	if r.succession.declined.Load() {
		return e
	}
	const text = "%s; the client waits for its own cluster, or for a restored one whose revision has jumped above %d"
	return e.Withf(text, e.Text, r.succession.seen.Load()).WithAdvice("").WithCause(ErrReconnecting)
}

// searchSuccessor surveys the addresses for as long as they show the same successor. It offers that successor when
// the old members have had their time to return. The decision may take long, so one more survey follows it.
func (r *Router) searchSuccessor(ctx context.Context) {
	defer r.succession.searching.Store(false)
	old := r.members.clusterID()
	first, _ := r.survey(ctx, old)
	began, accepted := time.Now(), false
	for wait.Sleep(ctx, surveyInterval) && first != nil {
		next, patience := r.survey(ctx, old)
		switch {
		case next.GetClusterId() != first.GetClusterId():
			return
		case accepted:
			r.moveTo(next, old)
			return
		case time.Since(began) >= patience:
			accepted = r.offer(ctx, next, old)
		}
	}
}

// survey asks all known addresses for their status. It returns the header of a successor of the cluster old, or nil if
// there is none. patience is how long the addresses have to show that successor.
func (r *Router) survey(ctx context.Context, old string) (successor *kvv1.Header, patience time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, max(identifyTimeout, r.cfg.Timeout/3))
	defer cancel()
	addresses := r.Addresses()
	statuses, errs := make([]*kvv1.StatusResponse, len(addresses)), make([]error, len(addresses))
	var questions sync.WaitGroup
	for i, address := range addresses {
		questions.Go(func() { statuses[i], errs[i] = r.statusOf(ctx, address) })
	}
	questions.Wait()

	patience = replacedAfter
	only := "" // the ID of the one cluster that has answered
	for i, status := range statuses {
		id := status.GetHeader().GetClusterId()
		switch {
		case dial.IsRefused(errs[i]):
		case errs[i] != nil && isAbsent(kverr.From(errs[i])):
			patience = replacedAfterSilence
		case errs[i] != nil, id == "" && status.GetClusterName() != "":
			return nil, 0 // this may be an old member, which is busy or still loads its data
		case id == "": // an empty node
		case id == old, only != "" && id != only:
			return nil, 0
		default:
			only = id
			if r.succession.admits(status) {
				successor = status.GetHeader()
			}
		}
	}
	return successor, patience
}

// isAbsent reports whether an error shows that no member of the Router's cluster has answered at an address.
func isAbsent(e *kverr.Error) bool {
	return isCutShort(e) || isOneOf(e, []error{kverr.ErrUnreachable, kverr.ErrNotKV, kverr.ErrUntrusted})
}

// admits reports whether the cluster of a member can be the successor. Its history must begin above all revisions that
// the Router has seen, and after a jump. A cluster that was bootstrapped by mistake can reach a high revision, too, but
// it has then given the revisions of the old cluster to other changes, and old conditions could be true by chance.
func (s *succession) admits(status *kvv1.StatusResponse) bool {
	h := status.GetHeader()
	_, isExcluded := s.excluded.Load(h.GetClusterId())
	begin := min(status.GetOldestRevision(), h.GetRevision())
	return !isExcluded && h.GetLeader().GetName() != "" && begin > max(s.seen.Load(), kvv1.RevisionGap)
}

// offer asks Config.Reconnect. Close does not wait for that function, which may therefore call Close.
func (r *Router) offer(ctx context.Context, next *kvv1.Header, old string) (accepted bool) {
	offered := Replacement{
		OldID: old, OldRevision: r.succession.seen.Load(), NewID: next.GetClusterId(), NewRevision: next.GetRevision(),
	}
	decision := make(chan bool, 1)
	go func() { decision <- r.cfg.Reconnect(offered) }()
	select {
	case accepted = <-decision:
	case <-ctx.Done():
	}
	if !accepted {
		r.succession.excluded.Store(offered.NewID, true)
		r.succession.declined.Store(true)
	}
	return accepted
}

// moveTo makes the successor the Router's cluster. Unlike Forget it keeps the learned addresses, because the successor
// may run at none of the others.
func (r *Router) moveTo(next *kvv1.Header, old string) {
	m := &r.members
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.id != old { // Forget was called meanwhile
		return
	}
	table := m.table
	r.leaveCluster()
	m.id, m.table = next.GetClusterId(), table
	m.applied.Store(next.GetAppliedIndex())
	m.identified.Store(true)
	r.succession.excluded.Store(old, true)
	r.succession.heard(next)
}
