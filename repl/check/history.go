package check

import (
	"cmp"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"kv/client"
)

// defaultInterval is the default number of operations between two checks. They take about 15 MB.
const defaultInterval = 50_000

// MaxKeys is the number of keys from which on a history forgets those that are idle and not owned, when it is pruned.
const MaxKeys = 50_000

// History holds the operations of clients. It is safe for concurrent use.
//
// Only the clients of the history write a key that was declared with Own, so every value read from
// it must be one that they put. Other clients may write the other keys: a read of these may return
// any new revision, but none older than an earlier answer.
//
// The history checks itself now and then, and removes old operations, so that clients can run without
// an end. It stops recording at a violation, since nothing later can change the result.
type History struct {
	interval int // number of new operations after which the history is pruned
	now      func() time.Duration

	mu      sync.Mutex // guards what follows
	keys    map[string]*keyHistory
	owned   []*keyHistory // those that are not open
	held    int           // number of operations in keys
	pruneAt int           // value of held at which the history is pruned
	stopped bool          // at a violation
	floor   floor         // of the pruned operations
}

// keyHistory holds the operations on a key. Those that have ended do not change any more.
type keyHistory struct {
	key       string
	open      bool                    // other clients may write the key
	initial   change                  // the state before ops
	ops       []*Operation            // in the order in which they ended
	running   map[*Operation]struct{} // begun, not ended
	pruned    bool                    // some of its operations were checked and removed
	forgotten uint64                  // that of the floor when this record began
	// original is what a snapshot was copied from. In a snapshot, ops are in the order of their calls.
	original *keyHistory
}

// counts are numbers of operations: all, those without an answer, and those that cannot be checked.
type counts struct{ all, unknown, unchecked int }

func (c *counts) add(k *keyHistory, o *Operation) {
	c.all++
	if o.Unknown {
		c.unknown++
	}
	isOld := func(s observation) bool { return cmp.Or(s.revision, s.store) <= k.forgotten }
	if k.forgotten > 0 && slices.ContainsFunc(o.observations(), isOld) {
		c.unchecked++
	}
}

// NewHistory returns an empty history, which checks itself after each interval of operations; 0 means
// 50,000.
func NewHistory(interval int) *History {
	interval = cmp.Or(interval, defaultInterval)
	return &History{interval: interval, now: newClock(), keys: map[string]*keyHistory{}, pruneAt: interval}
}

// newClock returns a function that tells the time since this call. Its callers hold History.mu. The clock of Windows
// moves in ticks, within which all operations would seem to overlap, so there the function never returns a time twice.
func newClock() func() time.Duration {
	began := time.Now()
	var last time.Duration
	return func() time.Duration {
		if runtime.GOOS != "windows" {
			return time.Since(began)
		}
		last = max(last+1, time.Since(began))
		return last
	}
}

// Own declares that a key is absent and will be written by the clients of this history only. It
// must be called before the first operation on the key.
func (h *History) Own(key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	k := h.of(key)
	k.open, k.forgotten, k.initial = false, 0, change{absent: true}
	h.owned = append(h.owned, k)
}

// ChangedElsewhere declares that something other than a recorded operation may change the keys
// of a range, now or later: an unrecorded transaction, the end of a lease, a range delete.
func (h *History) ChangedElsewhere(keys client.Range) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.owned = slices.DeleteFunc(h.owned, func(k *keyHistory) bool {
		k.open = keys.Contains(k.key)
		return k.open
	})
}

// of returns the history of a key. The caller holds mu.
func (h *History) of(key string) *keyHistory {
	k := h.keys[key]
	if k == nil {
		k = &keyHistory{key: key, open: true, running: map[*Operation]struct{}{}, forgotten: h.floor.forgotten}
		h.keys[key] = k
	}
	return k
}

// Begin records that an operation begins. Of o it takes Client, Kind, Key, Expect, Stale and, for
// a put, Value. A nil History records nothing.
func (h *History) Begin(o Operation) *Pending {
	if h == nil {
		return nil
	}
	if o.Value = shorten([]byte(o.Value)); !o.sets() {
		o.Value = ""
	}
	if p := h.begin([]Operation{o}); p != nil {
		return p[0]
	}
	return nil
}

// begin records that operations begin at the same time. It returns nil if the history has stopped.
func (h *History) begin(ops []Operation) []*Pending {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.held >= h.pruneAt {
		h.pruneAt = math.MaxInt // the other clients go on meanwhile
		h.mu.Unlock()
		h.prune()
		h.mu.Lock()
	}
	if h.stopped {
		return nil
	}
	h.held += len(ops)
	now, pending := h.now(), make([]*Pending, len(ops))
	for i := range ops {
		o := ops[i]
		k := h.of(o.Key)
		o.Call, o.Return = now, Never
		k.running[&o] = struct{}{}
		pending[i] = &Pending{h, k, &o}
	}
	return pending
}

// end records the end of an operation, with the answer that fill adds.
func (p *Pending) end(fill func(*Operation)) {
	if p == nil {
		return
	}
	p.history.mu.Lock()
	defer p.history.mu.Unlock()
	if p.outdated() {
		return
	}
	o := *p.op
	fill(&o)
	if !o.Unknown {
		o.Return = p.history.now()
	}
	delete(p.key.running, p.op)
	p.key.ops = append(p.key.ops, &o)
}

// drop removes an operation that certainly had no effect, or a read without an answer.
func (p *Pending) drop() {
	if p == nil {
		return
	}
	p.history.mu.Lock()
	defer p.history.mu.Unlock()
	if p.outdated() {
		return
	}
	delete(p.key.running, p.op)
	p.history.held--
}

// outdated reports whether the history was reset since the operation began. The caller holds mu.
func (p *Pending) outdated() bool { return p.history.keys[p.op.Key] != p.key }

// Reset empties the history and lets it record again. Operations that have begun are not recorded, and
// other clients may write all keys until Own is called.
func (h *History) Reset() {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.keys, h.owned, h.held = map[string]*keyHistory{}, nil, 0
	h.pruneAt, h.stopped, h.floor = h.interval, false, floor{}
}

// Stopped reports whether the history found a violation, and does not record any more.
func (h *History) Stopped() bool {
	if h == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.stopped
}

// Size returns the number of operations in the history, without the pruned ones.
func (h *History) Size() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.held
}

// snapshot returns the histories of all keys, sorted by key, and the time at which the oldest running
// operation began. Running writes are added as operations without an answer; running reads are left out.
func (h *History) snapshot() (all []*keyHistory, running time.Duration, f floor) {
	h.mu.Lock()
	defer h.mu.Unlock()
	running = h.now()
	for _, key := range slices.Sorted(maps.Keys(h.keys)) {
		k := *h.keys[key]
		k.original, k.ops = h.keys[key], slices.Clone(k.ops)
		for o := range k.running {
			running = min(running, o.Call)
			if o.writes() {
				unanswered := *o
				unanswered.Unknown = true
				k.ops = append(k.ops, &unanswered)
			}
		}
		sortByCall(k.ops)
		all = append(all, &k)
	}
	return all, running, h.floor
}

func sortByCall(ops []*Operation) {
	slices.SortStableFunc(ops, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
}
