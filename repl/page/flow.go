package page

import (
	"cmp"
	"slices"

	"kv/node/playground/faultnet"
)

const (
	// While a frame has more than busyFrame messages, only one of sampleEvery frames counts them, and the others
	// repeat the sample: to describe every message costs a busy cluster some percent of its speed.
	busyFrame   = 200
	sampleEvery = 10
	mostHeld    = 50
)

// flow sums up the messages between the nodes of a playground.
type flow struct {
	network *faultnet.Network
	watch   *faultnet.Watch // nil between two samples
	skip    int             // frames until the next sample
	last    []message
	held    map[uint64]bool // messages that wait to be delivered by hand
}

func newFlow(n *faultnet.Network) *flow {
	return &flow{network: n, watch: n.Watch(4 * busyFrame), held: make(map[uint64]bool)}
}

func (f *flow) close() {
	if f.watch != nil {
		f.watch.Close()
	}
}

// next returns the messages since the last call, those that are held, and the links with faults.
func (f *flow) next() (sent, held []message, links []linkState) {
	held, links = []message{}, []linkState{}
	for _, m := range f.network.InFlight() {
		if m.State == faultnet.Held && len(held) < mostHeld {
			held = append(held, messageOf(m))
		}
	}
	for _, l := range f.network.Links() {
		links = append(links, linkState{l.From, l.To, l.Cut, l.Held, l.Delay.Milliseconds(), l.Loss, int64(l.Rate)})
	}
	if f.watch == nil {
		if f.skip--; f.skip == 0 {
			f.watch = f.network.Watch(4 * busyFrame)
		}
		return f.last, held, links
	}
	sums, total := make(map[message]message), 0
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
		total++
		sum := messageOf(m)
		key := message{From: m.From, To: m.To, Response: m.Response, Kind: m.Kind, Granted: m.Granted}
		before := sums[key]
		sum.ID, sum.Count, sum.Lost = 0, before.Count, before.Lost
		if lost {
			sum.Lost, sum.Entries = sum.Lost+1, before.Entries
		} else {
			sum.Count, sum.Entries = sum.Count+1, sum.Entries+before.Entries
		}
		sums[key] = sum
	}
	f.last = []message{}
	for _, sum := range sums {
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
	return message{m.ID, m.From, m.To, m.Response, m.Kind, m.Term, m.Index, m.Entries, 1, 0, m.Granted, m.Text}
}
