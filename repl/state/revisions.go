package state

import (
	"slices"
	"sync"
	"time"

	"kv/client"
)

// mostKept bounds the moments of a cluster. The prompt looks every ten seconds, so they last for days.
const mostKept = 1 << 16

// Moment says that a cluster had reached a revision at a time.
type Moment struct {
	Time     time.Time
	Revision uint64
}

// Revisions remembers when a session saw which revision of each cluster. An etcd does not record the time of a
// revision, so there only this can turn "a minute ago" into one. It is safe for concurrent use.
type Revisions struct {
	mu      sync.Mutex
	moments map[string][]Moment // by cluster ID, oldest first; guarded by mu
}

// Note notes the revision in a status that has just arrived.
func (r *Revisions) Note(s client.Status) {
	if s.Revision == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.moments == nil {
		r.moments = make(map[string][]Moment)
	}
	kept := r.moments[s.ClusterID]
	r.moments[s.ClusterID] = append(kept[max(0, len(kept)+1-mostKept):], Moment{time.Now(), s.Revision})
}

// Before returns the last moment of a cluster that is not after a time or, without one, the first. It reports whether
// there is any.
func (r *Revisions) Before(cluster string, t time.Time) (Moment, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept := r.moments[cluster]
	if len(kept) == 0 {
		return Moment{}, false
	}
	for _, m := range slices.Backward(kept) {
		if !m.Time.After(t) {
			return m, true
		}
	}
	return kept[0], true
}
