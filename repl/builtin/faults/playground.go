// Package faults has the commands that start, stop and break the nodes of a playground, and
// those that hold messages between them and deliver them by hand.
package faults

import (
	"flag"
	"slices"

	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
)

// Commands are the commands of this package. All of them need a playground.
var Commands = []*command.Command{
	nodes, add, stop, kill, start, restart, pause, resume, wipe,
	partition, isolate, cut, delay, throttle, drop, slowDisk, failDisk, clock, lie, heal, faults,
	hold, release, messages, deliver, discard, elect, arrange,
}

// yesFlag defines the flag that skips the question whether a majority may be lost.
func yesFlag(f *flag.FlagSet) *bool {
	return f.Bool("y", false, "do not ask if the majority would be lost")
}

// isTotal reports whether a fault lets nothing pass.
func isTotal(f fault.Fault) bool {
	kinds := []fault.Kind{fault.Partition, fault.Isolate, fault.Cut, fault.FailDisk}
	return slices.Contains(kinds, f.Kind) || f.Percent >= 100
}

// disables reports whether a fault is so severe that no leader can rely on its link or its node.
func disables(p *playground.Cluster, f fault.Fault) bool {
	switch f.Kind {
	case fault.Delay: // a leader steps down if its heartbeats get no answer in time
		return f.Delay > p.HeartbeatTimeout() || (!f.OneWay && 2*f.Delay > p.HeartbeatTimeout())
	case fault.SlowDisk: // see node.Config.StallTimeout
		return f.Delay > 5*p.HeartbeatTimeout()
	default: // these two limits were measured
		return isTotal(f) || f.Percent >= 70 || f.Rate == fault.MinRate
	}
}

// effectOf returns what is left of the voters and their links with the present faults, more faults, and without
// the stopped nodes.
func effectOf(p *playground.Cluster, stopped []string, more ...fault.Fault) cluster.Change {
	for _, f := range append(p.Faults(), more...) {
		switch {
		case !disables(p, f):
		case f.Kind == fault.SlowDisk, f.Kind == fault.FailDisk:
			stopped = append(stopped, f.Node)
		case !isTotal(f):
			more = append(more, fault.Fault{Kind: fault.Cut, From: f.From, To: f.To})
		}
	}
	return cluster.Break(stopped, func(a, b string) bool { return p.Network().Connected(a, b, more...) })
}

// never is the Changes of a command that only looks at the playground.
func never([]string) bool { return false }
