package explore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A watcher stays at one node for a while, and then resumes at another. Each message of a watch claims that all changes
// up to its revision were sent. So the watch must have exactly the matching changes of the ledger from its start to
// that revision, each once and in order. It may end with "compacted" at any time.

const (
	// longestStay is how long a watcher stays at a node at most, and longestAbsence how long it then takes to resume.
	longestStay, longestAbsence = 2 * outage, 500 * time.Millisecond
	// progressEvery is how often a watch without changes gets a message.
	progressEvery = time.Second
)

// interest is what a watcher asks for.
type interest struct {
	key    string // "" for all keys
	noPuts bool
}

func (i interest) matches(c change) bool {
	return (i.key == "" || i.key == c.key) && (c.deleted || !i.noPuts)
}

func (i interest) wantsAll() bool { return i == interest{} }

// watch is one call of Watch, with what it has received. run.mu guards it once it is in a ledger.
type watch struct {
	interest
	node     string
	start    uint64
	complete uint64 // the highest revision of its messages
	got      []change
}

func (w *watch) String() string {
	return fmt.Sprintf("the watch %+v at %s from revision %d to %d", w.interest, w.node, w.start, w.complete)
}

// watcher is a client that watches until the run ends.
type watcher struct {
	interest
	cluster string
	next    uint64 // the revision at which it resumes
}

// firstRevision is that of the first change in a cluster.
const firstRevision = 2

// startWatchers starts two watchers of all keys, and two that have few events.
func (r *run) startWatchers() {
	r.hasWatchers = true
	for _, i := range []interest{{}, {}, {key: churnPrefix + "0"}, {noPuts: true}} {
		r.tasks.Go(func() {
			for w := (&watcher{interest: i, next: firstRevision}); r.ctx.Err() == nil; r.sleepUpTo(longestAbsence) {
				r.watchAt(r.anyNode(), w)
			}
		})
	}
}

// watchAt lets a watcher resume at a node, and returns when its watch has ended.
func (r *run) watchAt(name string, w *watcher) {
	conn, err := r.connect(name)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.ctx, longestStay/time.Duration(1+r.intN(4)))
	defer cancel()
	stream, err := kvv1.NewKVClient(conn).Watch(ctx, &kvv1.WatchRequest{
		Key: []byte(w.key), NoPuts: w.noPuts, StartRevision: w.next,
		ProgressMs: uint64(progressEvery.Milliseconds()), Consistency: kvv1.Consistency_CONSISTENCY_STALE,
	})
	if err != nil {
		return
	}
	current := &watch{interest: w.interest, node: name, start: w.next, complete: w.next - 1}
	for {
		resp, err := stream.Recv()
		if err != nil {
			if failed := kverr.FromStatus(err); errors.Is(failed, kverr.ErrCompacted) {
				w.next = failed.Revision // the oldest one in the history
			}
			return
		}
		if cluster := resp.GetHeader().GetClusterId(); cluster != w.cluster { // it has other revisions
			w.cluster, w.next = cluster, firstRevision
			return
		}
		r.record(w.cluster, func(l *ledger) { r.receive(current, l, resp) })
		// A watcher with few events resumes after the last one, as etcd's client does. That is often compacted.
		if changes := resp.GetChanges(); w.wantsAll() {
			w.next = max(w.next, resp.GetHeader().GetRevision()+1)
		} else if len(changes) > 0 {
			w.next = changes[len(changes)-1].GetKv().GetModRevision() + 1
		}
	}
}

// receive adds a message to a watch. r.mu is held.
func (r *run) receive(w *watch, l *ledger, resp *kvv1.WatchResponse) {
	if !slices.Contains(l.watches, w) {
		l.watches = append(l.watches, w)
	}
	for _, event := range resp.GetChanges() {
		kv := event.GetKv()
		c := change{revision: kv.GetModRevision(), key: string(kv.GetKey()), value: string(kv.GetValue())}
		c.deleted = event.GetKind() == kvv1.Change_KIND_DELETE
		isLate := c.revision <= w.complete || (len(w.got) > 0 && c.revision < w.got[len(w.got)-1].revision)
		if isLate || slices.Contains(w.got, c) || !w.matches(c) {
			r.violated(repeatedEvent, "%s gets %s", w, c)
		}
		w.got = append(w.got, c)
		l.add(c)
	}
	w.complete = max(w.complete, resp.GetHeader().GetRevision())
}

// checkWatch compares a watch with the ledger of its cluster. r.mu is held.
func (r *run) checkWatch(w *watch, l *ledger) {
	var missed []string
	for c := range l.changes {
		if w.matches(c) && c.revision >= w.start && c.revision <= w.complete && !slices.Contains(w.got, c) {
			missed = append(missed, c.String())
		}
	}
	if len(missed) > 0 {
		r.violated(missedEvent, "%s lacks %s", w, strings.Join(missed, ", "))
	}
	// Each revision changes a key. This finds a change that no client has learned of, such as the end of a lease.
	revisions := slices.CompactFunc(slices.Clone(w.got), func(a, b change) bool { return a.revision == b.revision })
	before := w.start - 1
	if w.start > kvv1.RevisionGap { // it may start at a jump, which is the only revision without a change
		before = w.start
	}
	if w.wantsAll() && before+uint64(len(revisions)) < w.complete {
		r.violated(missedEvent, "%s has only %s", w, w.got)
	}
}

// checkWatchesGoOn checks that a watch of all keys reaches the last change of a cluster that has settled.
func (r *run) checkWatchesGoOn(cluster string) {
	var last uint64
	r.record(cluster, func(l *ledger) { last = l.revision })
	hasReached := func(w *watch) bool { return w.wantsAll() && w.complete >= last }
	r.expect(r.await(patience, func() bool {
		reached := true // also if there is no ledger to look at
		r.record(cluster, func(l *ledger) { reached = slices.ContainsFunc(l.watches, hasReached) })
		return reached
	}), missedEvent, "no watch reaches revision %d", last)
}
