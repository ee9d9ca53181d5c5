package explore

import (
	"fmt"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// The clients of this file put and delete a few keys again and again. What they, the watchers and the holders of leases
// learn goes into a ledger, which is checked when the run ends.

const (
	// changingPrefix begins the keys that may be deleted. They come after all other keys, and run.list leaves them out.
	changingPrefix = "temp/"
	// churnPrefix begins the keys of run.change, of which there are churnKeys.
	churnPrefix, churnKeys = changingPrefix + "key/", 3
)

// change is what one revision has done to one key.
type change struct {
	revision   uint64
	key, value string
	deleted    bool
}

func (c change) String() string {
	if c.deleted {
		return fmt.Sprintf("the deletion of %s at revision %d", c.key, c.revision)
	}
	return fmt.Sprintf("the put of %s at revision %d", c.key, c.revision)
}

// ledger is what the clients know about one cluster. run.mu guards it.
type ledger struct {
	changes  map[change]bool // all that a writer or a watcher has learned of
	revision uint64          // the highest one of those changes
	watches  []*watch
	leases   map[string]*lease // by their keys
	guarded  []guardedWrite
}

// record calls do with the ledger of a cluster, and holds r.mu meanwhile. It does nothing for a cluster that has no ID
// yet, or once there is a second history: that one has other changes at the same revisions.
func (r *run) record(cluster string, do func(*ledger)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if cluster == "" || r.forked {
		return
	}
	if r.ledgers[cluster] == nil {
		r.ledgers[cluster] = &ledger{changes: make(map[change]bool), leases: make(map[string]*lease)}
	}
	do(r.ledgers[cluster])
}

// add notes a change that a client has just learned of.
func (l *ledger) add(c change) {
	l.changes[c], l.revision = true, max(l.revision, c.revision)
	if held := l.leases[c.key]; held != nil && c.deleted {
		held.noteEnd()
	}
}

// checkLedgers checks the watches, the leases and the fencing tokens of all clusters that the run has had.
func (r *run) checkLedgers() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.ledgers {
		for _, w := range l.watches {
			r.checkWatch(w, l)
		}
		for _, held := range l.leases {
			r.checkLease(held)
		}
		r.checkTokens(l)
	}
}

// intN returns a random number below n for a client. The seed's other choices do not depend on how often it is called.
func (r *run) intN(n int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.clientRandom.IntN(n)
}

// sleepUpTo pauses a client for a random time.
func (r *run) sleepUpTo(longest time.Duration) {
	time.Sleep(time.Duration(1+r.intN(int(longest.Milliseconds()))) * time.Millisecond)
}

// anyNode returns the name of a node that runs, "" if none does.
func (r *run) anyNode() string {
	running := r.running()
	if len(running) == 0 {
		return ""
	}
	return running[r.intN(len(running))].Name()
}

// write makes a call that adds an entry to the log, and shows it to the witness.
func (r *run) write(name, key, method string, req, resp any) bool {
	began := time.Now()
	err := r.invoke(name, requestTime, method, req, resp)
	r.witness.wrote(key, began, err == nil)
	return err == nil
}

// recordWrite notes a change that was acknowledged with a header.
func (r *run) recordWrite(h *kvv1.Header, c change) {
	c.revision = h.GetRevision()
	r.story.tell("client: %s is acknowledged", c)
	r.record(h.GetClusterId(), func(l *ledger) { l.add(c) })
}

// change puts one of a few keys through a node, deletes one, or deletes them all at one revision.
func (r *run) change(name string) {
	key := fmt.Sprint(churnPrefix, r.intN(churnKeys))
	switch r.intN(5) {
	case 0:
		r.delete(name, &kvv1.DeleteRequest{Key: []byte(key), Prev: true})
	case 1:
		r.delete(name, &kvv1.DeleteRequest{Range: rangeOf(churnPrefix), Prev: true})
	default:
		value, resp := fmt.Sprint(r.intN(1e6)), new(kvv1.PutResponse)
		req := &kvv1.PutRequest{Key: []byte(key), Value: []byte(value)}
		if r.write(name, key, kvv1.KV_Put_FullMethodName, req, resp) {
			r.recordWrite(resp.GetHeader(), change{key: key, value: value})
		}
	}
}

func (r *run) delete(name string, req *kvv1.DeleteRequest) {
	resp := new(kvv1.DeleteResponse)
	if !r.write(name, churnPrefix, kvv1.KV_Delete_FullMethodName, req, resp) {
		return
	}
	for _, kv := range append(resp.GetPrevs(), resp.GetPrev()) {
		if kv != nil {
			r.recordWrite(resp.GetHeader(), change{key: string(kv.GetKey()), deleted: true})
		}
	}
}

// rangeOf returns the keys that begin with a prefix. They must be ASCII.
func rangeOf(prefix string) *kvv1.Range {
	return &kvv1.Range{From: []byte(prefix), To: []byte(prefix + "\x7f")}
}

// prepareData gives a cluster that has just been set up some changes and a lease, so that the procedure and its faults
// have something to lose. It returns when their entries are no longer steps.
func (r *run) prepareData() {
	for range 4 {
		r.change(r.anyNode())
	}
	r.holdLease(r.anyNode())
	r.settles(patience)
}

// churn changes keys and takes a lease through random nodes, until stop is called.
func (r *run) churn(every time.Duration) (stop func()) {
	return r.every(every, func(i int) {
		if i == 2 {
			r.holdLease(r.anyNode())
		} else {
			r.change(r.anyNode())
		}
	})
}
