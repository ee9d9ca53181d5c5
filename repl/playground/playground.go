// Package playground has the commands that start, stop and break the nodes of a playground, and
// those that hold messages between them and deliver them by hand.
package playground

import (
	"cmp"
	"context"
	"flag"

	"kv/proto/fault"
	"kv/repl/cluster"
	"kv/repl/command"
)

// Commands are the commands of this package. All of them need a playground.
var Commands = []*command.Command{
	nodes, add, stop, kill, start, restart, pause, resume, wipe,
	partition, isolate, cut, delay, throttle, drop, slowDisk, failDisk, clock, heal, faults,
	hold, release, messages, deliver, discard, elect,
}

// done is the answer of a command that changed the playground.
type done struct {
	Node   string         `json:"node,omitempty"` // that was added
	Quorum cluster.Quorum `json:"quorum,omitzero"`
	what   string         // tells a person what happened; may be empty
	fault  fault.Fault    // that was injected
	votes  bool           // the node that was added
}

// Text implements print.Texter.
func (d done) Text() string {
	text := "OK"
	if d.Node != "" {
		text += "  " + d.Node
	}
	if d.what != "" {
		text += "  " + d.what + "."
	}
	if d.Quorum.Voters > 0 {
		text += "  " + d.Quorum.String() + "."
	}
	return text
}

// Plain implements print.Plainer.
func (d done) Plain() string { return cmp.Or(d.Node, "OK") }

// yesFlag defines the flag that skips the question whether a majority may be lost.
func yesFlag(f *flag.FlagSet) *bool {
	return f.Bool("y", false, "do not ask if the majority would be lost")
}

// change makes a change with do, and returns the answer with how many voters can work together then. It first asks
// if the cluster would lose its majority, unless yes is set.
func change(ctx context.Context, env *command.Env, c cluster.Change, yes bool, answer done, do func() error) (any, error) {
	if !yes && !cluster.Confirm(ctx, env, c) {
		return command.Unchanged, nil
	}
	if err := do(); err != nil {
		return nil, err
	}
	answer.Quorum = cluster.QuorumNow(ctx, env)
	return answer, nil
}
