package truth

import (
	"iter"
	"maps"
	"slices"
	"time"

	"kv/proto/fault"
)

// state is what the process of a node does.
type state int

const (
	down state = iota
	running
	paused
	// changing: a command is starting, stopping or pausing the node.
	changing
)

// member is the truth about one node.
type member struct {
	state    state
	hidden   bool          // from the shell
	sync     time.Duration // of its disk
	isUnseen bool          // in a reading: the node is really changing
	relinked time.Time     // when messages last began or ceased to pass between it and a leader
	// The others are what the node believes, or has last believed.
	leads   bool
	term    uint64
	voters  []string
	follows string // its leader
	applied uint64
	// wasLearner: the node has been a permanent learner, so it may get or lose its vote while it stays a member.
	wasLearner bool
	// termBefore is the term that the node had at the moment before.
	termBefore uint64
	// usedSyncs are the times of a sync that the node may have measured last.
	usedSyncs   []time.Duration
	syncChanged time.Time
	// lastApplied is when the node last applied an entry.
	lastApplied time.Time
	// A sync that began before the last change of the disk may take formerSync, and has ended by formerSyncEnds.
	formerSync     time.Duration
	formerSyncEnds time.Time
}

// longestSync returns how long a sync may take that is under way at a time.
func (m member) longestSync(at time.Time) time.Duration {
	if at.Before(m.formerSyncEnds) {
		return max(m.sync, m.formerSync)
	}
	return m.sync
}

// moment is the truth about the cluster at one time.
type moment struct {
	at      time.Time
	members map[string]member
	faults  []fault.Fault // of the network
	blocks  []block
	// leader is the node that believes that it leads, in the highest term. It is "" if none does.
	leader string
	// isNewLeader: the moment before had no leader of this term, so an election has ended between the two.
	isNewLeader bool
	// voters are those that the last leader knew.
	voters []string
	// replaced: the cluster is not the one on which the shell was opened.
	replaced bool
	// introduced are the nodes whose addresses the shell surely has.
	introduced []string
	// mayTransfer: a command is running that asks the leader to hand over.
	mayTransfer bool
	// founded is when the cluster was created, and founders are its first members.
	founded  time.Time
	founders []string
}

func (m moment) runs(name string) bool { return m.members[name].state == running }
func (m moment) term() uint64          { return m.members[m.leader].term }
func (m moment) needed() int           { return len(m.voters)/2 + 1 }
func (m moment) names() []string       { return slices.Sorted(maps.Keys(m.members)) }

func (m moment) isHeld() bool {
	return slices.ContainsFunc(m.faults, func(f fault.Fault) bool { return f.Kind == fault.Hold })
}

// path reports whether the network passes a message from one node to another, and how long that takes.
func (m moment) path(from, to string) (passes bool, delay time.Duration) {
	if from == to {
		return true, 0
	}
	for _, f := range m.faults {
		applies := (f.From == from && f.To == to) || (!f.OneWay && f.From == to && f.To == from)
		separates := func(side []string) bool { return slices.Contains(side, from) != slices.Contains(side, to) }
		switch {
		case f.Kind == fault.Cut && applies,
			f.Kind == fault.Isolate && (f.Node == from || f.Node == to),
			f.Kind == fault.Partition && slices.ContainsFunc(f.Groups, separates):
			return false, 0
		case f.Kind == fault.Delay && applies:
			delay = f.Delay
		}
	}
	return true, delay
}

// linked reports whether two nodes run, the first can open a connection to the second, and messages pass between them
// in both directions.
func (m moment) linked(a, b string) bool {
	there, _ := m.path(a, b)
	back, _ := m.path(b, a)
	return there && back && m.runs(a) && m.runs(b) && !slices.Contains(m.blocks, block{a, b})
}

func (m moment) roundTrip(a, b string) time.Duration {
	_, there := m.path(a, b)
	_, back := m.path(b, a)
	return there + back
}

// withPendingSyncs returns the moment in which a healed disk is still slow until its last slow sync has surely ended.
func (m moment) withPendingSyncs() moment {
	m.members = maps.Clone(m.members)
	for name, member := range m.members {
		member.sync = member.longestSync(m.at)
		m.members[name] = member
	}
	return m
}

// speed has the time of a sync and the time of a round trip.
type speed struct{ sync, roundTrip time.Duration }

// majorities yields each majority of the voters that runs, is fully linked, and is no slower than a limit.
func (m moment) majorities(limit speed) iter.Seq[[]string] {
	works := func(group []string) bool {
		for _, a := range group {
			for _, b := range group {
				if !m.linked(a, b) || m.roundTrip(a, b) > limit.roundTrip || m.members[a].sync > limit.sync {
					return false
				}
			}
		}
		return true
	}
	return func(yield func([]string) bool) {
		for _, group := range subsets(m.voters) {
			if len(group) >= m.needed() && works(group) && !yield(group) {
				return
			}
		}
	}
}

func subsets(names []string) [][]string {
	all := [][]string{nil}
	for _, name := range names {
		for _, subset := range all {
			all = append(all, append(slices.Clone(subset), name))
		}
	}
	return all
}

func count(names []string, test func(name string) bool) (n int) {
	for _, name := range names {
		if test(name) {
			n++
		}
	}
	return n
}
