package playground

import (
	"slices"
	"time"
)

// maxActions is how many actions a playground remembers.
const maxActions = 10_000

// Action is something that was done to a playground.
type Action struct {
	Time time.Time
	// Text is the command, such as "kill n1" or "isolate n2". The end of a fault is "healed: isolate n2".
	Text string
}

// Actions returns the latest 10,000 faults, repairs, stops and starts, oldest first. It needs no running node.
func (c *Cluster) Actions() []Action {
	c.records.mu.Lock()
	defer c.records.mu.Unlock()
	return slices.Clone(c.records.actions)
}

// remember adds an action. r.mu is held.
func (r *records) remember(at time.Time, text string) {
	r.actions = append(r.actions[max(0, len(r.actions)-maxActions+1):], Action{at, text})
}

// started records the start of a node. The node's own events have it already.
func (r *records) started(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.remember(time.Now(), "start "+node)
}
