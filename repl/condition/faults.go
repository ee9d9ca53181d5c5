package condition

import (
	"slices"
	"time"

	"kv/node/playground"
	"kv/proto/fault"
)

// Faults are what a playground knows about its nodes without asking them. The zero value knows nothing.
type Faults struct {
	// States has the state of each node. A member that has joined from outside has none.
	States map[string]playground.State
	Links  Links
	// SlowDisks has the delay of each disk that was made slow.
	SlowDisks map[string]time.Duration
	// Delays and Holds are the faults that delay messages, and that hold them.
	Delays, Holds []fault.Fault
	// Held: messages are held on some link, and so the timers stand still.
	Held bool
	// Broken: there are other faults than holds.
	Broken bool
	// FailedDisks are the nodes whose disk was made to fail.
	FailedDisks []string
	// Arranged: the nodes have begun with given logs.
	Arranged bool
}

// FaultsOf returns the present faults of a playground, which may be nil.
func FaultsOf(p *playground.Cluster) Faults {
	if p == nil {
		return Faults{}
	}
	f := Faults{States: make(map[string]playground.State), SlowDisks: make(map[string]time.Duration), Links: LinksOf(p)}
	for _, n := range p.Nodes() {
		f.States[n.Name] = n.State
	}
	_, f.Arranged = p.Arranged()
	for _, one := range p.Faults() {
		f.Held = f.Held || one.Kind == fault.Hold
		f.Broken = f.Broken || one.Kind != fault.Hold
		switch one.Kind {
		case fault.FailDisk:
			f.FailedDisks = append(f.FailedDisks, one.Node)
		case fault.Delay:
			f.Delays = append(f.Delays, one)
		case fault.Hold:
			f.Holds = append(f.Holds, one)
		case fault.SlowDisk:
			f.SlowDisks[one.Node] = one.Delay
		}
	}
	return f
}

// LinksOf returns which nodes of a playground reach each other.
func LinksOf(p *playground.Cluster) Links {
	return func(a, b string) bool { return p.Network().Connected(a, b) }
}

// Stop reports whether a member is known not to run.
func (f Faults) Stop(name string) bool {
	state, known := f.States[name]
	return known && state != playground.Running && state != playground.Joining
}

// sync returns how long a sync of a member takes, given what the member has measured. A member knows only its last
// syncs, and so notices neither `slow-disk` nor `heal` before the next write.
func (f Faults) sync(name string, measured time.Duration) time.Duration {
	if _, known := f.States[name]; known {
		return f.SlowDisks[name]
	}
	return measured
}

// concerns reports whether a fault of links applies to the messages from one member to another.
func concerns(f fault.Fault, from, to string) bool {
	return f.From == "" || (f.From == from && f.To == to) || (!f.OneWay && f.From == to && f.To == from)
}

// holds reports whether messages between two members are held, in any direction.
func (f Faults) holds(a, b string) bool {
	isBetween := func(h fault.Fault) bool { return concerns(h, a, b) || concerns(h, b, a) }
	return a != b && slices.ContainsFunc(f.Holds, isBetween)
}

// HoldsAll reports whether the messages on all links are held. That a member lags then says nothing about that member.
func (f Faults) HoldsAll() bool {
	return slices.ContainsFunc(f.Holds, func(h fault.Fault) bool { return h.From == "" })
}

// roundTrip returns by how much a message between two members and its answer are delayed, at least.
func (f Faults) roundTrip(a, b string) time.Duration {
	delay := func(from, to string) (longest time.Duration) {
		for _, d := range f.Delays {
			if concerns(d, from, to) {
				longest = max(longest, d.Delay)
			}
		}
		return longest
	}
	return delay(a, b) + delay(b, a)
}

// QuorumOf returns how many voters the faults of a playground leave to work together.
func QuorumOf(p *playground.Cluster) Quorum {
	f, voters := FaultsOf(p), p.Voters()
	running := slices.DeleteFunc(slices.Clone(voters), f.Stop)
	return Quorum{len(voters), len(f.Links.Together(running, len(voters), p.Leader()))}
}
