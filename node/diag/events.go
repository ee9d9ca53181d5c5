// Package diag records what happens at a member and why: elections, votes, snapshots, failed
// writes, and on request each step of a log entry. It also describes log entries. No decision
// depends on it, and nothing waits for it.
package diag

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// maxEvents is how many events are kept, about a megabyte.
	maxEvents = 4096
	// pageEvents is how many events one response has at most.
	pageEvents = 512
	// heartbeat is the longest time between two responses to a client that follows the
	// events, which notices by silence that the member is gone.
	heartbeat = time.Second
)

// Events holds the newest events of one member. Its methods are safe for concurrent use and
// do not block, except Serve. A playground keeps it when the node restarts.
type Events struct {
	member string
	id     uint64 // of this recording
	began  time.Time

	witness Witness // nil outside a playground

	mu      sync.Mutex
	events  []*kvv1.Event        // guarded by mu; up to twice maxEvents, the last ones count
	newest  uint64               // guarded by mu; sequence of the newest event
	repeats map[repeated]*window // guarded by mu
	dead    bool                 // guarded by mu; see outlives
	stopped bool                 // guarded by mu; it is dead or shuts down
	changed chan struct{}        // guarded by mu; closed by the next event
}

// NewEvents returns an empty record of the member with that name.
func NewEvents(member string) *Events {
	return &Events{member: member, id: rand.Uint64() | 1, began: time.Now(), repeats: make(map[repeated]*window), changed: make(chan struct{})}
}

// Witness sees the events of all nodes of a playground, and adds what no single node can know. Its methods must not
// wait for a node.
type Witness interface {
	// Recording is called before an event of a member is recorded, and may complete the event.
	Recording(member string, at time.Time, ev *kvv1.Event)
	// Reading is called before the events are served, and may add some with AddAt.
	Reading()
}

// SetWitness must be called before any other method.
func (e *Events) SetWitness(w Witness) { e.witness = w }

// Add records an event, which must not change any more. An event that keeps repeating is
// recorded now and then, with a count.
func (e *Events) Add(ev *kvv1.Event) {
	now := time.Now()
	if e.witness != nil {
		e.witness.Recording(e.member, now, ev)
	}
	e.record(now, ev)
}

// AddAt records a copy of an event that happened outside the member, such as a fault of a
// playground. If the records of several members have it with the same time, readers know
// that it happened once.
func (e *Events) AddAt(at time.Time, ev *kvv1.Event) { e.record(at, proto.CloneOf(ev)) }

// record adds or counts an event that happened at a time.
func (e *Events) record(at time.Time, ev *kvv1.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.outlives(ev):
	case mayRepeat(ev):
		e.addOrCount(at, ev)
	default:
		e.endRepeats()
		e.add(at, ev)
	}
}

// outlives reports whether an event comes from a member that was killed or has failed. Its goroutines take a moment to
// end, and see a disk and a network fail that are in order. One that shuts down still votes and hands over, but its own
// requests for votes may never leave it. e.mu is held.
func (e *Events) outlives(ev *kvv1.Event) bool {
	switch ev.GetKind() {
	case kvv1.Event_KIND_STARTED:
		e.dead, e.stopped = false, false
	case kvv1.Event_KIND_STOPPED:
		e.dead, e.stopped = e.dead || ev.GetCause() != kvv1.Event_CAUSE_SHUT_DOWN, true
	case kvv1.Event_KIND_VOTE_REQUESTED, kvv1.Event_KIND_VOTE_UNANSWERED:
		return e.dead || e.stopped
	case kvv1.Event_KIND_ACTION:
		e.dead = e.dead || ev.GetAction() == kvv1.Event_ACTION_KILL && ev.GetPeer() == e.member
	case kvv1.Event_KIND_FAULT_BEGAN, kvv1.Event_KIND_FAULT_ENDED,
		kvv1.Event_KIND_TWO_LEADERS, kvv1.Event_KIND_COMMITTED_LOST, kvv1.Event_KIND_DIVERGED:
	default:
		return e.dead
	}
	return false
}

// add completes and keeps an event. e.mu is held.
func (e *Events) add(at time.Time, ev *kvv1.Event) {
	e.newest++
	ev.Sequence, ev.Member, ev.WallNs, ev.MonotonicNs = e.newest, e.member, at.UnixNano(), at.Sub(e.began).Nanoseconds()
	if len(e.events) == 2*maxEvents {
		e.events = append([]*kvv1.Event(nil), e.events[maxEvents:]...)
	}
	e.events = append(e.events, ev)
	close(e.changed)
	e.changed = make(chan struct{})
}

// from returns up to pageEvents events from a sequence on, and how many before them are not
// kept any more. If these are the newest, the channel is closed by the next one; otherwise it
// is nil.
func (e *Events) from(sequence uint64) (page []*kvv1.Event, dropped uint64, next <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.addRepeats(time.Now())
	kept := e.events[max(0, len(e.events)-maxEvents):]
	oldest := e.newest - uint64(len(kept)) + 1
	sequence = max(sequence, 1)
	if sequence < oldest {
		sequence, dropped = oldest, oldest-sequence
	}
	page = kept[min(sequence-oldest, uint64(len(kept))):]
	if len(page) > pageEvents {
		return page[:pageEvents:pageEvents], dropped, nil
	}
	return page, dropped, e.changed
}

// Serve sends the events that a request asks for, and returns after the newest one or, if the
// request follows them, when ctx or stopping ends. Errors: ErrStopping, and those of ctx and
// send.
func (e *Events) Serve(ctx context.Context, req *kvv1.EventsRequest, header func() *kvv1.Header, stopping <-chan struct{}, send func(*kvv1.EventsResponse) error) error {
	next, oldest := max(req.GetFrom(), 1), int64(0)
	if req.GetRecording() != e.id {
		next = 1
	}
	if req.GetWithinNs() > 0 {
		oldest = time.Now().UnixNano() - req.GetWithinNs()
	}
	beat := time.NewTicker(heartbeat)
	defer beat.Stop()
	for {
		if e.witness != nil {
			e.witness.Reading()
		}
		page, dropped, changed := e.from(next)
		next += dropped + uint64(len(page))
		resp := &kvv1.EventsResponse{Header: header(), Recording: e.id, Dropped: dropped, WallNs: time.Now().UnixNano(), Current: changed != nil}
		for _, ev := range page {
			if ev.GetWallNs() >= oldest {
				resp.Events = append(resp.Events, ev)
			}
		}
		if err := send(resp); err != nil {
			return err
		}
		switch {
		case changed == nil:
			continue
		case !req.GetFollow():
			return nil
		}
		select {
		case <-changed:
		case <-beat.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-stopping:
			return kverr.ErrStopping
		}
	}
}

// Failure returns an error for an event.
func Failure(err error) *kvv1.Failure {
	known, ok := errors.AsType[*kverr.Error](err)
	if !ok {
		known = kverr.ErrInternal.Withf("%v", err)
	}
	return kverr.ToFailure(known)
}
