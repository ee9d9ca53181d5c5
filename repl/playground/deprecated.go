package playground

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kv/node/playground/faultnet"
	"kv/proto/fault"
	"kv/repl/command"
)

// This file has the commands and forms of protocol 1.

// withOldForms lets the commands take their old forms, and adds the old commands.
func withOldForms(commands ...*command.Command) []*command.Command {
	cut.Translate, hold.Translate, drop.Translate, delay.Translate = oldLink(0), oldLink(0), oldLink(1), oldLink(1)
	heal.Translate, release.Translate = oldRepair(healOneWay), oldRepair(releaseOneWay)
	partition.Translate, failDisk.Translate, throttle.Translate = oldPartition, oldFailDisk, oldThrottle

	step := deliver.Formerly("step")
	step.Args, step.Words, step.Translate = "[COUNT]", nil, oldStep
	return slices.Clip(append(commands, step, healDisk, messages.Formerly("inflight"), discard.Formerly("lose"), elect.Formerly("timeout")))
}

// cutArrow removes the arrow of `n1 -> n2` or `n1->n2`, and reports whether there was one.
func cutArrow(c *command.Call) bool {
	words := strings.Fields(strings.Replace(strings.Join(c.Args, " "), "->", " -> ", 1))
	if slices.Index(words, "->") != 1 || len(words) < 3 {
		return false
	}
	c.Args = slices.Delete(words, 1, 2)
	return true
}

// plusMinus separates a delay from its jitter.
var plusMinus = regexp.MustCompile(`±|\+/?-`)

// oldLink translates `n1 -> n2`, `all` and `50ms±20ms` for a fault with so many arguments after its two nodes.
func oldLink(more int) command.Translation {
	return func(f *flag.FlagSet) func(*command.Call) error {
		return func(c *command.Call) error {
			var err error
			if cutArrow(c) {
				err = f.Set("one-way", "true")
			} else if command.First(c.Args) == "all" && len(c.Args) > more {
				c.Args = slices.Replace(c.Args, 0, 1, "", "") // as in fault.Fault
			}
			if len(c.Args) < 3 || f.Lookup("jitter") == nil {
				return err
			}
			if parts := plusMinus.Split(strings.Join(c.Args[2:], ""), 2); len(parts) == 2 {
				if err := f.Set("jitter", parts[1]); err != nil {
					return command.Misuse("the jitter %q is %v", parts[1], err)
				}
				c.Args = append(c.Args[:2], parts[0])
			}
			return err
		}
	}
}

// oldThrottle lets throttle name its nodes as delay does.
func oldThrottle(f *flag.FlagSet) func(*command.Call) error {
	likeDelay := oldLink(1)(f)
	return func(c *command.Call) error {
		if err := likeDelay(c); err != nil {
			return err
		}
		return joinUnit(c)
	}
}

// oldRepair translates `all`, and runs oneWay for `n1 -> n2`.
func oldRepair(oneWay command.Run) command.Translation {
	return func(*flag.FlagSet) func(*command.Call) error {
		return func(c *command.Call) error {
			if cutArrow(c) {
				c.Run = oneWay
			} else if slices.Equal(c.Args, []string{"all"}) {
				c.Args = nil
			}
			return nil
		}
	}
}

// endFaults ends the faults for which match returns true, and reports whether there were any. The nodes must exist.
func endFaults(env *command.Env, nodes []string, match func(fault.Fault) bool) (ended bool, err error) {
	for _, name := range nodes {
		if _, err := env.Playground.Describe(name); err != nil {
			return false, err
		}
	}
	for _, f := range env.Playground.Faults() {
		ended = match(f) && env.Playground.End(f) || ended
	}
	return ended, nil
}

// healOneWay first ends the faults of just that direction, so that the playground records their end.
func healOneWay(ctx context.Context, env *command.Env, args []string) (any, error) {
	healed, err := endFaults(env, args, func(f fault.Fault) bool { return f.OneWay && f.From == args[0] && f.To == args[1] })
	if err != nil {
		return nil, err
	}
	return afterHealing(ctx, env, env.Playground.Network().Heal(args[0], args[1]) || healed, healing(args)), nil
}

func releaseOneWay(_ context.Context, env *command.Env, args []string) (any, error) {
	released, err := endFaults(env, args, func(f fault.Fault) bool {
		return f.Kind == fault.Hold && f.OneWay && f.From == args[0] && f.To == args[1]
	})
	if err == nil && !env.Playground.Network().Release(args[0], args[1]) && !released {
		err = errors.New("no message is held")
	}
	return repairedOf("released", args, done{}), err
}

var healDisk = &command.Command{
	Name: "heal-disk", Args: "NODE", Playground: true, Hidden: true, Help: "Repair the disk of a node.",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		healed, err := endFaults(env, args, func(f fault.Fault) bool {
			return f.Node == args[0] && (f.Kind == fault.SlowDisk || f.Kind == fault.FailDisk)
		})
		if err != nil {
			return nil, err
		}
		return afterHealing(ctx, env, healed, func(d done) any { return diskChanged{Node: args[0], done: d, Disk: "sound"} }), nil
	},
}

// oldPartition accepts `partition n1 |`, `partition n1` and `partition n1|n2`.
func oldPartition(*flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if last := len(c.Args) - 1; last > 0 && c.Args[last] == "|" {
			c.Args = c.Args[:last]
		}
		if len(c.Args) == 1 {
			c.Args = append(c.Args, "") // the command counts two arguments, and joins them
		}
		return nil
	}
}

// oldFailDisk translates `fail-disk n1 full`.
func oldFailDisk(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if len(c.Args) != 2 || c.Args[1] != "full" {
			return nil
		}
		c.Args = c.Args[:1]
		return f.Set("full", "true")
	}
}

// oldStep translates `step COUNT` to `deliver -n COUNT`.
func oldStep(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if len(c.Args) == 1 {
			if err := f.Set("n", c.Args[0]); err != nil {
				return command.Misuse("invalid COUNT %q: %v", c.Args[0], err)
			}
			c.Args = nil
		}
		run := c.Run
		c.Run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
			answer, err := run(ctx, env, args)
			delivered, _ := answer.(messageList)
			if delivered == nil {
				return nil, err
			}
			var all []stepped
			for _, m := range delivered {
				all = append(all, stepped{m})
			}
			return all, err
		}
		return nil
	}
}

// stepped is a message that `step` has delivered.
type stepped struct{ message }

// Plain implements print.Plainer, in the words that scripts for protocol 1 look for.
func (s stepped) Plain() string {
	says := s.Says
	if (s.Kind == faultnet.Vote || s.Kind == faultnet.PreVote) && s.Response && !s.original.Granted {
		says = string(s.Kind) + " refused"
	}
	return fmt.Sprintf("OK  delivered %d  %s -> %s  %s", s.ID, s.From, s.To, says)
}
