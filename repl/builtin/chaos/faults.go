package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"kv/proto/fault"
)

// kind is a kind of fault that chaos injects.
type kind struct {
	name string
	help string // empty if the command of the same name does the same
	// short and long bound how long the fault lasts, in seconds, or less in a short run.
	short, long float64
	// down: the nodes do not run meanwhile, and run again afterwards. Such faults do not overlap.
	down bool
	// choose returns the nodes to break. leader stands for whichever leads when the fault begins.
	choose func(random *rand.Rand, nodes []string) []string
	// faults returns what to inject; may be nil. next returns what replaces it after 30 % of the time;
	// nil if nothing does.
	faults, next func(s *step, others []string) []fault.Fault
	// act is done to each node; may be nil.
	act func(r *run, ctx context.Context, node string) error
	// clients: clients lose responses.
	clients bool
}

const leader = "leader"

// kinds are all kinds. Three are there for rare bugs: moving-partition loses a write that is not
// on a majority, kill-all what was not synced, and lose-responses makes clients repeat writes that
// were done, perhaps after a snapshot, a restart or an election.
var kinds = []kind{
	{name: "kill", short: 0.3, long: 2, down: true, choose: one, act: (*run).kill},
	{name: "stop", short: 0.3, long: 2, down: true, choose: one, act: (*run).stop},
	{name: "restart", help: "a node is killed and starts again at once", down: true, choose: one, act: (*run).kill},
	{name: "kill-all", help: "all nodes are killed at the same time", short: 0.1, long: 0.5, down: true, choose: all, act: (*run).kill},
	{name: "pause", short: 0.5, long: 2.5, down: true, choose: one, faults: onNode(fault.Fault{Kind: fault.Pause})},
	{name: "replace", help: "a node is removed, and joins again without data", short: 0.2, long: 1, down: true, choose: one, act: (*run).remove},
	{name: "isolate", short: 0.5, long: 2.5, choose: one, faults: onNode(fault.Fault{Kind: fault.Isolate})},
	{name: "partition", short: 0.5, long: 2.5, choose: some, faults: partition},
	{name: "cut", short: 0.5, long: 2.5, choose: two, faults: cut},
	{name: "asymmetric", help: "a node can only send, and then only receive", short: 2, long: 3.4, choose: one, faults: sendOnly, next: receiveOnly},
	{name: "moving-partition", help: "cut-off nodes return as others, the leader first, are cut off", short: 2, long: 3.4, choose: minority, faults: partition, next: nextPartition},
	{name: "delay", short: 0.5, long: 2.5, choose: one, faults: delay},
	{name: "drop", short: 0.5, long: 2.5, choose: one, faults: drop},
	{name: "slow-disk", short: 0.5, long: 2.5, choose: one, faults: slowDisk},
	{name: "fail-disk", short: 0.3, long: 2, down: true, choose: one, faults: onNode(fault.Fault{Kind: fault.FailDisk})},
	{name: "full-disk", help: "a disk is full, which stops the node", short: 0.3, long: 2, down: true, choose: one, faults: onNode(fault.Fault{Kind: fault.FailDisk, Full: true})},
	{name: "transfer", choose: one, act: (*run).transfer},
	{name: "snapshot", choose: some, act: (*run).snapshot},
	{name: "lose-responses", help: "clients lose responses and repeat their requests", short: 1, long: 3, choose: none, clients: true},
}

func namesOf(kinds []kind) []string {
	var names []string
	for _, k := range kinds {
		names = append(names, k.name)
	}
	return names
}

// kindHelp explains the kinds.
func kindHelp() string {
	var commands []string
	var others strings.Builder
	for _, k := range kinds {
		if k.help == "" {
			commands = append(commands, k.name)
		} else {
			fmt.Fprintf(&others, "\n    %-16s  %s", k.name, k.help)
		}
	}
	return fmt.Sprintf("These faults are like the commands of the same name:\n%s.\nOthers:%s",
		strings.Join(commands, ", "), others.String())
}

// parseKinds parses a list of faults. Their order does not matter.
func parseKinds(list string) (chosen []kind, err error) {
	names := strings.Split(list, ",")
	for _, name := range names {
		if name == string(fault.Throttle) {
			return nil, errors.New("throttle has an option of its own, as in -throttle 2Mbit/s")
		}
		if !slices.Contains(namesOf(kinds), name) {
			return nil, fmt.Errorf("unknown fault %q; there are %s", name, strings.Join(namesOf(kinds), ", "))
		}
	}
	for _, k := range kinds {
		if slices.Contains(names, k.name) {
			chosen = append(chosen, k)
		}
	}
	return chosen, nil
}

// one chooses the leader a third of the time, otherwise any node.
func one(random *rand.Rand, nodes []string) []string {
	if random.IntN(3) == 0 {
		return []string{leader}
	}
	return sample(random, nodes, 1)
}

func two(random *rand.Rand, nodes []string) []string { return sample(random, nodes, 2) }

// some chooses at least one node, but not all.
func some(random *rand.Rand, nodes []string) []string {
	return sample(random, nodes, 1+random.IntN(max(1, len(nodes)-1)))
}

func minority(random *rand.Rand, nodes []string) []string {
	return sample(random, nodes, max(1, (len(nodes)-1)/2))
}

func all(_ *rand.Rand, nodes []string) []string { return nodes }
func none(*rand.Rand, []string) []string        { return nil }

func sample(random *rand.Rand, nodes []string, n int) []string {
	var chosen []string
	for _, i := range random.Perm(len(nodes))[:min(n, len(nodes))] {
		chosen = append(chosen, nodes[i])
	}
	return chosen
}

// onNode returns a function that injects a fault into the first node of a step.
func onNode(f fault.Fault) func(*step, []string) []fault.Fault {
	return func(s *step, _ []string) []fault.Fault {
		f.Node = s.nodes[0]
		return []fault.Fault{f}
	}
}

func partition(s *step, others []string) []fault.Fault {
	if len(others) == 0 {
		return nil
	}
	return []fault.Fault{{Kind: fault.Partition, Groups: [][]string{s.nodes, others}}}
}

// nextPartition cuts off as many other nodes, the leader first: they may have the entries that the
// returning nodes have missed.
func nextPartition(s *step, others []string) []fault.Fault {
	next := others[:min(len(others), len(s.nodes))]
	rest := append(slices.Clone(s.nodes), others[len(next):]...)
	return []fault.Fault{{Kind: fault.Partition, Groups: [][]string{next, rest}}}
}

// connections returns a fault for each connection from some nodes to others.
func connections(f fault.Fault, from, to []string) (all []fault.Fault) {
	for _, f.From = range from {
		for _, f.To = range to {
			all = append(all, f)
		}
	}
	return all
}

var oneWay = fault.Fault{Kind: fault.Cut, OneWay: true}

func cut(s *step, _ []string) []fault.Fault {
	return connections(oneWay, s.nodes[:1], s.nodes[1:])
}

func sendOnly(s *step, others []string) []fault.Fault    { return connections(oneWay, others, s.nodes) }
func receiveOnly(s *step, others []string) []fault.Fault { return connections(oneWay, s.nodes, others) }

func delay(s *step, others []string) []fault.Fault {
	mean := s.between(5*time.Millisecond, 250*time.Millisecond)
	return connections(fault.Fault{Kind: fault.Delay, Delay: mean, Jitter: mean / 2}, s.nodes, others)
}

func drop(s *step, others []string) []fault.Fault {
	return connections(fault.Fault{Kind: fault.Drop, Percent: float64(5 + int(s.severity*60))}, s.nodes, others)
}

func slowDisk(s *step, _ []string) []fault.Fault {
	return []fault.Fault{{Kind: fault.SlowDisk, Node: s.nodes[0], Delay: s.between(10*time.Millisecond, 400*time.Millisecond)}}
}

func (r *run) kill(ctx context.Context, node string) error { return r.cluster.Kill(ctx, node) }
func (r *run) stop(ctx context.Context, node string) error { return r.cluster.Stop(ctx, node) }

// A cluster with faults may reject these requests, so their errors are ignored.

func (r *run) remove(ctx context.Context, node string) error {
	r.note("remove " + node)
	_, _ = r.client.RemoveMember(ctx, node)
	return nil
}

func (r *run) transfer(ctx context.Context, node string) error {
	r.note("transfer " + node)
	_, _ = r.client.TransferLeadership(ctx, node)
	return nil
}

func (r *run) snapshot(ctx context.Context, node string) error {
	r.note("snapshot " + node)
	_, _ = r.client.Snapshot(ctx, node, 1) // a short log makes others need the snapshot
	return nil
}
