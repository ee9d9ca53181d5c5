package truth

import (
	"maps"
	"slices"
	"sync"
	"time"

	"kv/node"
	"kv/node/playground"
	"kv/proto/fault"
)

// tick is the longest time between two moments of a timeline.
const tick = 100 * time.Millisecond

// timeline has the moments of a run, the oldest first.
type timeline []moment

// between returns the moments between two times, and the one before and the one after them.
func (t timeline) between(from, to time.Time) timeline {
	compare := func(m moment, at time.Time) int { return m.at.Compare(at) }
	first, _ := slices.BinarySearchFunc(t, from, compare)
	last, _ := slices.BinarySearchFunc(t, to.Add(1), compare)
	return t[max(first-1, 0):min(last+1, len(t))]
}

// recorder writes the timeline. A playground answers no question about its nodes while one of them starts or stops. So
// the recorder asks it only between two commands, and otherwise reads the nodes themselves.
type recorder struct {
	playground *playground.Cluster
	log        *transcript

	mu    sync.Mutex // guards all below
	nodes map[string]*node.Node
	next  moment // what is known without reading the nodes
	past  timeline
}

func newRecorder(p *playground.Cluster, log *transcript) *recorder {
	r := &recorder{playground: p, log: log, nodes: make(map[string]*node.Node)}
	r.askPlayground()
	return r
}

// askPlayground notes what a command has done.
func (r *recorder) askPlayground() {
	members, nodes := make(map[string]member), make(map[string]*node.Node)
	for _, n := range r.playground.Nodes() {
		switch n.State {
		case playground.Running:
			members[n.Name], nodes[n.Name] = member{state: running}, r.playground.Node(n.Name)
		case playground.Paused:
			members[n.Name] = member{state: paused}
		default:
			members[n.Name] = member{state: down}
		}
	}
	syncs := make(map[string]time.Duration)
	for _, f := range r.playground.Faults() {
		if f.Kind == fault.SlowDisk {
			syncs[f.Node] = f.Delay
		}
	}
	r.change(func(next *moment) {
		for name, now := range members {
			m := next.members[name]
			if m.sync != syncs[name] {
				m.usedSyncs, m.syncChanged = append(slices.Clip(m.usedSyncs), syncs[name]), time.Now()
				if ends := time.Now().Add(m.sync); ends.After(m.formerSyncEnds) {
					m.formerSync, m.formerSyncEnds = m.sync, ends
				}
			}
			m.state, m.sync = now.state, syncs[name]
			members[name] = m
		}
		next.members, r.nodes = members, nodes
	})
}

// changeMembers edits some members, and records a moment.
func (r *recorder) changeMembers(names []string, edit func(*member)) {
	r.change(func(next *moment) {
		for _, name := range names {
			m := next.members[name]
			edit(&m)
			next.members[name] = m
		}
	})
}

// now records a moment, and returns it.
func (r *recorder) now() moment { return r.change(func(*moment) {}) }

// change edits what is known, records a moment, and returns it.
func (r *recorder) change(edit func(next *moment)) moment {
	faults := r.playground.Network().Faults()
	r.mu.Lock()
	defer r.mu.Unlock()
	before, next := r.next, &r.next
	next.members = maps.Clone(next.members)
	edit(next)
	next.at, next.faults, next.leader = time.Now(), faults, ""
	for name, m := range next.members {
		m = updated(m, r.nodes[name])
		next.members[name] = m
		if m.leads && m.term > next.term() {
			next.leader = name
		}
	}
	next.isNewLeader = next.term() > before.term()
	if next.leader != "" {
		next.voters = next.members[next.leader].voters
	}
	for name, m := range next.members {
		hasChanged := before.linked(next.leader, name) != next.linked(next.leader, name)
		if name != next.leader && (hasChanged || before.isHeld() != next.isHeld()) {
			m.relinked = next.at
			next.members[name] = m
		}
	}
	if next.leader != before.leader || !slices.Equal(next.voters, before.voters) {
		r.log.printf("    (leader %q, term %d, voters %v)", next.leader, next.term(), next.voters)
	}
	r.past = append(r.past, *next)
	return *next
}

// updated returns a member with what its node believes. The node is nil if it does not run.
func updated(m member, n *node.Node) member {
	m.leads, m.termBefore = false, m.term
	if n == nil {
		return m
	}
	select {
	case <-n.Done(): // as after its removal
		if m.state == running {
			m.state = down
		}
	default:
		before := m
		m.term, m.leads = n.Leads()
		m.voters, m.applied = n.Voters(), n.AppliedIndex()
		m.wasLearner = m.wasLearner || n.StaysLearner()
		m.follows = n.Stats().Status.GetHeader().GetLeader().GetName()
		if m.applied != before.applied {
			m.lastApplied = time.Now()
		}
		// An entry that is applied soon after a change of the disk may have been stored before that change. So may
		// a later one, while a sync from before the change can still be under way.
		isSettled := time.Since(m.syncChanged) > remembering && time.Now().After(m.formerSyncEnds)
		if m.applied != before.applied && isSettled {
			m.usedSyncs = []time.Duration{m.sync}
		}
	}
	return m
}

// timeline returns all moments until now.
func (r *recorder) timeline() timeline {
	r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.past
}
