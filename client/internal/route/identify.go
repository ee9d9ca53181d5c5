package route

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"kv/internal/mux"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// identifyTimeout bounds the wait for the cluster id of one address, unless a third of
	// Config.Timeout is longer.
	identifyTimeout = 2 * time.Second
	// majorityDelay is how long the other addresses may take once a majority has answered.
	majorityDelay = 50 * time.Millisecond
	// identifyInterval is the least time between two identifications while less than a majority has
	// answered.
	identifyInterval = time.Second
)

// identification asks all seeds which cluster they belong to. A member that lost its disk and was
// restarted with -bootstrap has founded another cluster at its old address, where every key is
// missing.
type identification struct {
	began time.Time
	done  chan struct{} // closed at the end; what follows is read after it

	answered bool      // by any seed
	failures []failure // of the others
}

// identify returns once a seed has answered and all that answered belong to one cluster. Every
// request that may go to any member begins with it. While no seed answers, it asks them again as
// often as a request would.
func (r *Router) identify(ctx context.Context, q *request) *kverr.Error {
	if r.members.identified.Load() || r.cfg.Anonymous {
		return nil
	}
	var a attempts
	for {
		i := r.identification()
		if i == nil {
			return errClosed()
		}
		if r.members.clusterID() != "" {
			// Less than a majority has answered; the others are asked in the background.
			return r.members.mismatchError()
		}
		if err := r.await(ctx, q.end, i.done); err != nil {
			if problem := r.lookupProblem(); problem != nil && len(a.failures) == 0 && err != ErrClosed {
				return neverSent(kverr.From(err), problem)
			}
			return a.gaveUp(err)
		}
		if i.answered {
			return r.members.mismatchError()
		}
		for _, f := range i.failures {
			if errors.Is(f.err, kverr.ErrUnauthenticated) { // members that are down would say the same
				return f.err
			}
			a.fail(f.address, f.err, decide(Read, f.err))
		}
		if e := r.endRound(ctx, q, &a); e != nil {
			return e
		}
	}
}

// identification returns the identification in progress, or begins another. It returns nil once the
// Router is closed.
func (r *Router) identification() *identification {
	m := &r.members
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := m.identification; i != nil {
		select {
		case <-i.done:
			if m.id != "" && time.Since(i.began) < identifyInterval {
				return i
			}
		default:
			return i
		}
	}
	i := &identification{began: time.Now(), done: make(chan struct{})}
	if !r.Go(func(ctx context.Context) { r.askSeeds(ctx, i) }) {
		return nil
	}
	m.identification = i
	return i
}

// askSeeds executes an identification. A paused process delays it only shortly.
func (r *Router) askSeeds(ctx context.Context, i *identification) {
	defer close(i.done)
	type answer struct {
		address string
		header  *kvv1.Header
		err     error
	}
	answers := make(chan answer)
	var asked []string
	// askOthers asks the seeds that were not asked yet. More of them appear when a name has been looked up.
	askOthers := func() {
		for _, a := range r.members.allSeeds() {
			if slices.Contains(asked, a) {
				continue
			}
			asked = append(asked, a)
			r.Go(func(ctx context.Context) {
				ctx, cancel := context.WithTimeout(ctx, max(identifyTimeout, r.cfg.Timeout/3))
				defer cancel()
				status, err := r.statusOf(ctx, a)
				select {
				case answers <- answer{a, status.GetHeader(), err}:
				case <-i.done:
				}
			})
		}
	}
	headers := make(map[string]*kvv1.Header)
	var enough <-chan time.Time
	for isOver := false; !isOver; {
		askOthers()
		if len(headers)+len(i.failures) == len(asked) {
			break
		}
		select {
		case <-r.members.lookedUp:
		case a := <-answers:
			if a.err != nil {
				i.failures = append(i.failures, failure{a.address, kverr.From(a.err)})
				continue
			}
			i.answered, headers[a.address] = true, a.header
			if r.members.isMajority(maps.Keys(headers)) {
				enough = time.After(majorityDelay)
			} else {
				enough = time.After(attemptDelay)
			}
		case <-enough:
			isOver = true
		case <-ctx.Done():
			isOver = true
		}
	}
	slices.SortFunc(i.failures, func(a, b failure) int {
		return slices.Index(asked, a.address) - slices.Index(asked, b.address)
	})
	r.members.identify(headers)
}

// statusOf asks an address for its status. The member there may belong to any cluster.
func (r *Router) statusOf(ctx context.Context, address string) (*kvv1.StatusResponse, error) {
	c, e := r.pool.get(address)
	if e != nil {
		return nil, e
	}
	if r.members.mismatchError() != nil {
		r.followDNS(ctx, c)
	}
	ctx, mark := kverr.WithSentMark(mux.ForCluster(ctx, ""))
	status := new(kvv1.StatusResponse)
	if err := c.invoke(ctx, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest), status); err != nil {
		e := r.unlessMoved(ctx, c, judge(err, true, mark.Sent(), c.dialer.Problem()))
		if time.Since(r.created) >= time.Second { // a new client has only just read its key
			r.awaitNewKey(ctx, r.cfg.Timeout, e)
		}
		return nil, r.reconnectForNewKey(c, e)
	}
	return status, nil
}

// Identify notes the headers of answers, which name the clusters of their addresses. Errors: the
// addresses belong to different clusters.
func (r *Router) Identify(headers map[string]*kvv1.Header) error {
	if r.members.identified.Load() {
		return nil
	}
	r.members.identify(headers)
	if e := r.members.mismatchError(); e != nil {
		return e
	}
	return nil
}

// identify notes the headers of seeds. Once one cluster has answered alone, it stays the client's.
func (m *members) identify(headers map[string]*kvv1.Header) {
	m.mu.Lock()
	defer m.mu.Unlock()
	seeds := m.allSeedsLocked()
	for _, a := range seeds {
		if id := headers[a].GetClusterId(); id != "" { // a waiting node belongs to none
			m.clusters[a] = id
		}
	}
	ids := slices.Compact(slices.Sorted(maps.Values(m.clusters)))
	if m.mismatch = nil; len(ids) > 1 {
		m.mismatch = m.differentClusters()
		return
	}
	if len(ids) == 1 && m.id == "" {
		m.id = ids[0]
	}
	m.identified.Store(m.isMajorityLocked(maps.Keys(m.clusters)))
	for _, a := range slices.Backward(seeds) { // the first one is preferred
		if h := headers[a]; h != nil {
			m.applied.Store(max(m.applied.Load(), h.GetAppliedIndex()))
			l := h.GetLeader()
			m.noteLeaderLocked(kverr.Leader{Name: l.GetName(), Address: l.GetAddress(), Term: l.GetTerm()}, a)
			m.reach(a, h.GetMember())
			m.last, m.sorted = a, nil
		}
	}
}

// differentClusters is the error that names the addresses by their clusters. m.mu is held.
func (m *members) differentClusters() *kverr.Error {
	var ids []string // in the order of the addresses
	addresses := make(map[string][]string)
	for _, a := range m.allSeedsLocked() {
		if id := m.clusters[a]; id != "" {
			if addresses[id] == nil {
				ids = append(ids, id)
			}
			addresses[id] = append(addresses[id], a)
		}
	}
	for i, id := range ids {
		ids[i] = fmt.Sprintf("%s to %s", strings.Join(addresses[id], ", "), id)
	}
	return kverr.ErrClusterMismatch.Withf("the addresses belong to different clusters: %s", strings.Join(ids, "; "))
}
