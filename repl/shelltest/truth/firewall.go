package truth

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"kv/client"
)

// This file has what the test does with firewalls: blocks between nodes, and a client that reaches only a majority.

// block says that a node cannot open connections to the Raft port of another one.
type block struct{ from, to string }

func (m moment) blocksCallsTo(name string) bool {
	return slices.ContainsFunc(m.blocks, func(b block) bool { return b.to == name })
}

// withBlocks adds blocks to every second plan that has a remote shell and three nodes or more. The playground's own
// shell believes that it knows all faults, so its plans get none.
func withBlocks(seed uint64, plan Plan) Plan {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 1))}
	if _, err := fmt.Sscanf(plan[0], "# remote %d", &d.nodes); err != nil || d.nodes < 3 || d.IntN(2) == 0 {
		return plan
	}
	at := 1 + d.IntN(len(plan))
	if d.IntN(3) == 0 {
		plan = slices.Insert(plan, at+d.IntN(len(plan)-at+1), "# unblock")
	}
	return slices.Insert(plan, at, append(d.blocks(), d.oneOf("# put", "# put", "# look", "# glance"))...)
}

// blocks returns the steps of a wrong firewall. Half of them close the leader's port to all nodes.
func (d *dice) blocks() (steps []string) {
	if d.IntN(2) == 0 {
		steps = append(steps, "# block all > leader")
	}
	node := func() string { return d.oneOf("leader", fmt.Sprint("n", 1+d.IntN(d.nodes))) }
	for len(steps) == 0 || d.IntN(2) == 0 {
		steps = append(steps, "# block "+node()+" "+node()+" > "+node())
	}
	return steps
}

// block takes the step `# block`.
func (w *world) block(arguments string) {
	callers, receivers, _ := strings.Cut(arguments, ">")
	var blocks []block
	for _, from := range w.named(callers) {
		for _, to := range w.named(receivers) {
			if from != to {
				w.playground.Network().Block(from, to)
				blocks = append(blocks, block{from, to})
			}
		}
	}
	w.truth.change(func(next *moment) { next.blocks = slices.Concat(next.blocks, blocks) })
}

func (w *world) unblock() {
	w.playground.Network().Unblock()
	w.truth.change(func(next *moment) { next.blocks = nil })
}

// majorityWithoutLeader returns a majority that owes progress as soon as any does, and that lacks the leader. It
// returns nil if there is none.
func (m moment) majorityWithoutLeader() []string {
	others := m.without([]string{m.leader})
	majorities, within := others.owing()
	if m.leader == "" || len(majorities) == 0 || within != m.owedWithin() {
		return nil
	}
	return majorities[0]
}

// putThrough writes with a new client whose packets reach only some nodes.
func (w *world) putThrough(names []string, timeout time.Duration) error {
	var open, shut []string
	for _, n := range w.playground.Nodes() {
		if slices.Contains(names, n.Name) {
			open = append(open, n.KVAddress)
		} else {
			shut = append(shut, n.KVAddress)
		}
	}
	g := &gate{Network: w.gate.Network}
	g.shut.Store(&shut)
	c, err := client.Dial(open, client.WithTimeout(timeout), client.WithDialOptions(g.dialOption()))
	w.must(err)
	defer c.Close()
	began := time.Now()
	err = w.putWith(c)
	w.log.printf("    (a put through %v took %.1f s; error: %.80v)", names, time.Since(began).Seconds(), err)
	return err
}
