package page

import (
	"cmp"
	"slices"

	"kv/node/playground"
	"kv/node/playground/faultnet"
	"kv/repl/lab"
)

const (
	// While a frame has more than busyFrame messages, only one of sampleEvery frames counts them, and the others
	// repeat the sample: to describe every message costs a busy cluster some percent of its speed.
	busyFrame   = 200
	sampleEvery = 10
	// Of more held messages than mostHeld, a frame has only the next one and the first one of each link.
	mostHeld = 50
)

// flow sums up the messages between the nodes of a playground.
type flow struct {
	cluster *playground.Cluster
	network *faultnet.Network // of the cluster
	motion  *lab.Motion
	watch   *faultnet.Watch // nil between two samples
	skip    int             // frames until the next sample
	last    []message
	held    map[uint64]bool // messages that wait to be delivered by hand
}

// kindOnLink tells apart the messages that are summed up.
type kindOnLink struct {
	from, to          string
	kind              faultnet.Kind
	response, granted bool
}

func newFlow(cluster *playground.Cluster, motion *lab.Motion) *flow {
	f := &flow{cluster: cluster, network: cluster.Network(), motion: motion}
	f.beginWatch()
	return f
}

// beginWatch also learns which messages were held before.
func (f *flow) beginWatch() {
	f.watch, f.held = f.network.Watch(4*busyFrame), make(map[uint64]bool)
	for _, m := range f.network.InFlight() {
		f.held[m.ID] = m.State == faultnet.Held
	}
}

// slowMotion returns nil if there is none.
func (f *flow) slowMotion() *slowMotion {
	pace, on := f.motion.Pace()
	if !on {
		return nil
	}
	timeout := f.motion.NextTimeout()
	if _, waits := f.motion.Next(f.cluster); waits {
		timeout = ""
	}
	return &slowMotion{PaceMs: pace.Milliseconds(), Timeout: timeout}
}

func (f *flow) close() {
	if f.watch != nil {
		f.watch.Close()
	}
}

// next returns the messages since the last call, those that are held, and the links with faults.
func (f *flow) next() (sent, held []message, links []linkState) {
	held, links = []message{}, []linkState{}
	next, _ := f.motion.Next(f.cluster)
	for _, m := range f.network.InFlight() {
		sharesLink := func(other message) bool { return other.From == m.From && other.To == m.To }
		isShown := len(held) < mostHeld || m.ID == next.ID || !slices.ContainsFunc(held, sharesLink)
		if m.State == faultnet.Held && isShown {
			shown := messageOf(m)
			shown.Next, shown.description = m.ID == next.ID, describe(m)
			held = append(held, shown)
		}
	}
	for _, l := range f.network.Links() {
		links = append(links, linkState{l.From, l.To, l.Cut, l.Held, l.Delay.Milliseconds(), l.Loss, int64(l.Rate)})
	}
	if f.watch == nil {
		if f.skip--; f.skip == 0 {
			f.beginWatch()
		}
		return f.last, held, links
	}
	sums, last, total := make(map[kindOnLink]message), make(map[kindOnLink]faultnet.Message), 0
	for waiting := len(f.watch.C); waiting > 0; waiting-- {
		m := <-f.watch.C
		if m.State == faultnet.Held {
			f.held[m.ID] = true
			continue
		}
		wasHeld, lost := f.held[m.ID], m.State == faultnet.Lost || m.State == faultnet.GivenUp
		delete(f.held, m.ID)
		if !m.Ended.IsZero() && lost == wasHeld {
			continue // it was counted when it was sent, or never left
		}
		if wasHeld && f.motion.WasRoutine(m.ID) {
			continue
		}
		total++
		sum := messageOf(m)
		key := kindOnLink{m.From, m.To, m.Kind, m.Response, m.Granted}
		before := sums[key]
		sum.ID, sum.Count, sum.Lost, sum.WasHeld = 0, before.Count, before.Lost, wasHeld || before.WasHeld
		if lost {
			sum.Lost++
		} else {
			sum.Count++
		}
		sums[key] = sum
		if last[key].Entries == 0 || m.Entries > 0 { // an empty append follows each entry
			last[key] = m
		}
	}
	f.last = []message{}
	for key, sum := range sums {
		if m := last[key]; m.Entries > 0 {
			sum.Index, sum.Entries = m.Index, m.Entries
		}
		sum.description = describe(last[key])
		f.last = append(f.last, sum)
	}
	slices.SortFunc(f.last, func(a, b message) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Kind, b.Kind))
	})
	if total > busyFrame {
		f.watch.Close()
		f.watch, f.skip = nil, sampleEvery
	}
	return f.last, held, links
}

func messageOf(m faultnet.Message) message {
	return message{
		ID: m.ID, From: m.From, To: m.To, Response: m.Response, Kind: m.Kind,
		Term: m.Term, Index: m.Index, Entries: m.Entries, Count: 1, Granted: m.Granted,
	}
}
