// Package faults has the commands that start, stop and break the nodes of a playground, and
// those that hold messages between them and deliver them by hand.
package faults

import (
	"context"
	"flag"

	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/condition"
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

// change makes a change with do, and returns the answer for how many voters can work together then. It first asks
// if the cluster would lose its majority, unless yes is set.
func change(ctx context.Context, env *command.Env, c cluster.Change, yes bool, do func() error, answer func(condition.Quorum) any) (any, error) {
	if !yes && !cluster.Confirm(ctx, env, c) {
		return command.Unchanged, nil
	}
	if err := do(); err != nil {
		return nil, err
	}
	return answer(cluster.QuorumNow(ctx, env)), nil
}

// never is the Changes of a command that only looks at the playground.
func never([]string) bool { return false }
