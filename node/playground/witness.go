package playground

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node"
	"kv/node/lineage"
	"kv/node/members/safeguard"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// Damage returns what lies have done to the cluster since it was founded, in the order in which it was found: events of
// the kinds TWO_LEADERS, COMMITTED_LOST and DIVERGED, which must not be changed. Every node reports them among its
// events, too. Damage needs no running node.
func (c *Cluster) Damage() []*kvv1.Event {
	w := &c.witness
	w.mu.Lock()
	defer w.mu.Unlock()
	w.look()
	return slices.Clone(w.damage)
}

// witness finds the damage that lies do. No node can: the liar has forgotten, and the node that knows may be down. So
// the witness remembers each election, and what each run of each node has committed. It compares these when
// somebody asks.
type witness struct {
	record func(time.Time, *kvv1.Event) // adds an event to those of all nodes

	mu        sync.Mutex // guards all below
	lies      []fault.Fault
	elections []election            // the oldest first
	runs      map[string]*node.Node // the last run of each node
	// branches are the committed logs, each as far as any node has known it. Raft promises that there is only one.
	branches []*kvv1.Lineage
	damage   []*kvv1.Event
}

// maxElections is how many elections the witness remembers.
const maxElections = 1000

// election says that a node became the leader of a term.
type election struct {
	leader string
	term   uint64
	at     time.Time
}

// clear forgets a cluster. None of its nodes runs.
func (w *witness) clear() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lies, w.elections, w.runs, w.branches, w.damage = nil, nil, nil, nil, nil
}

func (w *witness) addLie(f fault.Fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.ContainsFunc(w.lies, f.Equal) {
		w.lies = append(w.lies, f)
	}
}

// addRun notes that a node has started. The run before may have known of commits that this one has forgotten.
func (w *witness) addRun(name string, n *node.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.runs == nil {
		w.runs = make(map[string]*node.Node)
	}
	if before := w.runs[name]; before != nil {
		w.addCommitted(before.Lineage())
	}
	w.runs[name] = n
}

// Recording implements diag.Witness.
func (w *witness) Recording(member string, at time.Time, ev *kvv1.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case ev.Kind == kvv1.Event_KIND_ROLE && ev.Role == kvv1.Role_ROLE_LEADER:
		w.addElection(election{member, ev.Term, at})
	case len(w.lies) == 0:
	case ev.Kind == kvv1.Event_KIND_OVERWRITTEN:
		ev.Cause = kvv1.Event_CAUSE_AFTER_LIE
	case ev.Kind == kvv1.Event_KIND_STOPPED && hasDiverged(w.runs[member]):
		ev.Cause = kvv1.Event_CAUSE_AFTER_LIE
		w.look()
		w.report(at, &kvv1.Event{Kind: kvv1.Event_KIND_DIVERGED, Peer: member})
	}
}

func hasDiverged(n *node.Node) bool { return n != nil && safeguard.IsDiverged(n.Err()) }

// Reading implements diag.Witness.
func (w *witness) Reading() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.look()
}

// addElection adds an election, and reports it if its term had a leader already. w.mu is held, as for all below.
func (w *witness) addElection(e election) {
	if rival := w.leaderOf(e.term, e.at); rival != "" {
		twoLeaders := &kvv1.Event{Kind: kvv1.Event_KIND_TWO_LEADERS, Term: e.term, Peer: e.leader, Other: rival}
		w.report(e.at.Add(1), twoLeaders) // right after the election
	}
	w.elections = append(w.elections[max(0, len(w.elections)+1-maxElections):], e)
}

// leaderOf returns the last node that was elected in a term up to a time, "" if there is none.
func (w *witness) leaderOf(term uint64, until time.Time) string {
	for _, e := range slices.Backward(w.elections) {
		if e.term == term && !e.at.After(until) {
			return e.leader
		}
	}
	return ""
}

// look reports the committed entries that are lost.
func (w *witness) look() {
	if len(w.lies) == 0 {
		return
	}
	for _, n := range w.runs {
		w.addCommitted(n.Lineage())
	}
	slices.SortStableFunc(w.branches, func(a, b *kvv1.Lineage) int { return byBeginning(lastTerm(a), lastTerm(b)) })
	for i := range len(w.branches) - 1 {
		w.reportLost(w.branches[i], w.branches[i+1])
	}
}

// addCommitted adds a committed log to the branch that it continues or is a part of, or else as a new branch.
func (w *witness) addCommitted(l *kvv1.Lineage) {
	if len(l.GetTerms()) == 0 || lastTerm(l).GetBeganAt() == 0 { // it cannot be told from a rival of the same term
		return
	}
	i := slices.IndexFunc(w.branches, func(b *kvv1.Lineage) bool { return lineage.FindFork(b.Terms, l.Terms) == nil })
	switch {
	case i < 0:
		w.branches = append(w.branches, l)
	case lineage.Last(l).Index > lineage.Last(w.branches[i]).Index:
		w.branches[i] = l
	}
}

// reportLost reports the entries of a branch that a newer one lacks, with an event for each of their terms.
func (w *witness) reportLost(older, newer *kvv1.Lineage) {
	fork := lineage.FindFork(older.Terms, newer.Terms)
	if fork == nil {
		return
	}
	// The newer branch may begin with uncommitted entries of old terms. They became committed with the first term that
	// began after the last one of the older branch.
	before, after := lastTerm(older), lastTerm(newer)
	for _, t := range slices.Backward(newer.Terms) {
		if t.LastIndex >= fork.Index && byBeginning(t, before) > 0 {
			after = t
		}
	}
	for _, t := range older.Terms {
		first := max(t.FirstIndex, fork.Index)
		if first > t.LastIndex {
			continue
		}
		w.report(beginning(after).Add(2), &kvv1.Event{ // after the election, and after a report of two leaders
			Kind: kvv1.Event_KIND_COMMITTED_LOST, Index: first, Count: t.LastIndex - first + 1, LogTerm: t.Term,
			Term: after.Term, Peer: w.leaderOf(after.Term, beginning(after)),
			Other: w.leaderOf(before.Term, beginning(before)),
		})
	}
}

// report records damage that was done at a time, unless it is known.
func (w *witness) report(at time.Time, ev *kvv1.Event) {
	ev.WallNs = at.UnixNano()
	if !slices.ContainsFunc(w.damage, func(known *kvv1.Event) bool { return proto.Equal(known, ev) }) {
		w.damage = append(w.damage, ev)
		w.record(at, ev)
	}
}

func lastTerm(l *kvv1.Lineage) *kvv1.TermRange { return l.Terms[len(l.Terms)-1] }

// beginning returns when the leader of a term appended its first entry.
func beginning(t *kvv1.TermRange) time.Time { return time.Unix(0, t.BeganAt) }

// byBeginning orders terms by time. Their numbers may repeat, and even fall, once disks have lied.
func byBeginning(a, b *kvv1.TermRange) int {
	return cmp.Or(cmp.Compare(a.BeganAt, b.BeganAt), cmp.Compare(a.Term, b.Term))
}
