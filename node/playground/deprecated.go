package playground

import (
	"context"
	"slices"
	"time"

	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// Cut blocks the messages from one node to another. It ignores unknown nodes.
//
// Deprecated: Use Break.
func (c *Cluster) Cut(from, to string) {
	_ = c.Break(fault.Fault{Kind: fault.Cut, From: from, To: to, OneWay: true})
}

// Delay delays the messages from one node to another by mean, plus or minus jitter. It ignores unknown nodes.
//
// Deprecated: Use Break.
func (c *Cluster) Delay(from, to string, mean, jitter time.Duration) {
	c.replace(fault.Fault{Kind: fault.Delay, From: from, To: to, OneWay: true, Delay: mean, Jitter: jitter})
}

// Drop loses a share of the messages from one node to another. It ignores unknown nodes.
//
// Deprecated: Use Break.
func (c *Cluster) Drop(from, to string, percent float64) {
	c.replace(fault.Fault{Kind: fault.Drop, From: from, To: to, OneWay: true, Percent: min(percent, 100)})
}

// replace injects a fault of a link. If Break refuses its amount, such as 0, the link's fault of that kind ends.
func (c *Cluster) replace(f fault.Fault) {
	if c.Break(f) == nil {
		return
	}
	for _, g := range c.Faults() {
		if g.Kind == f.Kind && g.From == f.From && g.To == f.To && g.OneWay {
			c.End(g)
		}
	}
}

// Isolate blocks all messages from and to a node. It ignores an unknown node.
//
// Deprecated: Use Break.
func (c *Cluster) Isolate(name string) { _ = c.Break(fault.Fault{Kind: fault.Isolate, Node: name}) }

// Pause stops a node as SIGSTOP stops a process.
//
// Deprecated: Use Break.
func (c *Cluster) Pause(_ context.Context, name string) error {
	return c.Break(fault.Fault{Kind: fault.Pause, Node: name})
}

// Clock sets the speed of a node's clock.
//
// Deprecated: Use Break.
func (c *Cluster) Clock(name string, speed float64) error {
	return c.Break(fault.Fault{Kind: fault.Clock, Node: name, Speed: speed})
}

// SlowDisk makes each sync of a node's disk take longer by d.
//
// Deprecated: Use Break.
func (c *Cluster) SlowDisk(name string, d time.Duration) error {
	return c.Break(fault.Fault{Kind: fault.SlowDisk, Node: name, Delay: d})
}

// FailDisk makes each write to a node's disk fail.
//
// Deprecated: Use Break.
func (c *Cluster) FailDisk(name string, full bool) error {
	return c.Break(fault.Fault{Kind: fault.FailDisk, Node: name, Full: full})
}

// HealDisk ends the faults of a node's disk.
//
// Deprecated: Use Heal or End.
func (c *Cluster) HealDisk(name string) error {
	return c.endKinds(name, fault.SlowDisk, fault.FailDisk)
}

// HealNode ends the pause of a node and the faults of its disk and its clock.
//
// Deprecated: Use Heal or End.
func (c *Cluster) HealNode(name string) error {
	return c.endKinds(name, fault.SlowDisk, fault.FailDisk, fault.Clock, fault.Pause)
}

func (c *Cluster) endKinds(name string, kinds ...fault.Kind) error {
	for _, f := range c.Faults() {
		if f.Node == name && slices.Contains(kinds, f.Kind) {
			c.End(f)
		}
	}
	return c.exist(name)
}

// NodeFaults returns the commands that inject the current pauses and faults of disks and clocks.
//
// Deprecated: Use Faults.
func (c *Cluster) NodeFaults() (commands []string) {
	for _, f := range c.Faults() {
		if c.slotOf(f) != nil {
			commands = append(commands, f.String())
		}
	}
	return commands
}

// Restart stops a node and starts it again. A node that has failed is only started.
//
// Deprecated: Use Stop and Start.
func (c *Cluster) Restart(ctx context.Context, name string) error {
	if info, _ := c.Describe(name); info.State != Failed {
		if err := c.Stop(ctx, name); err != nil {
			return err
		}
	}
	return c.Start(ctx, name)
}

// RunOut lets the election timer of a node expire once.
//
// Deprecated: Use ExpireElectionTimer.
func (c *Cluster) RunOut(ctx context.Context, name string) error {
	return c.ExpireElectionTimer(ctx, name)
}

// Mark records an action, which a text describes, for all nodes.
//
// Deprecated: The cluster records its actions itself.
func (c *Cluster) Mark(text string) { c.records.act(time.Now(), kvv1.Event_ACTION_UNSPECIFIED, text) }

// MarkFault records the beginning of a fault, which a text describes, for all nodes.
//
// Deprecated: The cluster records its faults itself.
func (c *Cluster) MarkFault(text string) { c.markFault(kvv1.Event_KIND_FAULT_BEGAN, text) }

// MarkHealed records the end of the fault that MarkFault has recorded with the same text.
//
// Deprecated: The cluster records its faults itself.
func (c *Cluster) MarkHealed(text string) { c.markFault(kvv1.Event_KIND_FAULT_ENDED, text) }

func (c *Cluster) markFault(kind kvv1.Event_Kind, text string) {
	c.records.mu.Lock()
	defer c.records.mu.Unlock()
	c.records.add(time.Now(), &kvv1.Event{Kind: kind, Fault: &kvv1.Fault{Node: text}})
}
