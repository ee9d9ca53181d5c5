package faults

import (
	"context"
	"errors"
	"flag"
	"slices"
	"time"

	"kv/proto/fault"
	"kv/repl/command"
	"kv/repl/lab"
)

var hold = paced(breaks(fault.Hold, command.Command{
	Args: "[NODE] [NODE]", Help: "Hold back messages until you deliver them.", Example: "hold n1 n2",
	MoreExamples: []string{"hold n1 n2 -one-way", "hold -pace 1.5s"},
	More: "Without nodes it holds all messages. No node starts an election by itself meanwhile: use `elect`.\n" +
		"Only a sole voter, or a node that had no leader when the hold began, may still start one.\n\n" +
		"-pace is slow motion, until `release`. A reply follows its request, and messages that change nothing,\n" +
		"such as most heartbeats, pass at once. If a majority has lost the leader, one of them starts an\n" +
		"election. With `-pace step`, messages wait for `deliver`, and the election waits for `elect`.",
}, between))

// paced adds slow motion to the command that holds messages.
func paced(c *command.Command) *command.Command {
	define := c.New
	c.New = func(f *flag.FlagSet) command.Run {
		run := define(f)
		var pace time.Duration
		command.Value(f, &pace, "pace", "deliver one message every `TIME`; step waits for deliver", parsePace)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			answer, err := run(ctx, env, args)
			if err != nil {
				return nil, err
			}
			if !command.Given(f, "pace") {
				lab.MotionOf(env).Stop()
				return answer, nil
			}
			lab.MotionOf(env).Start(env.Playground, pace)
			changed := answer.(networkChanged)
			changed.what = "Slow motion: one message every " + pace.String() + ", until `release`"
			if pace == 0 {
				changed.what = "Messages are held. `deliver` delivers the next one"
			}
			return changed, nil
		}
	}
	return c
}

// parsePace returns 0 for step.
func parsePace(text string) (time.Duration, error) {
	if text == "step" {
		return 0, nil
	}
	pace, err := command.Duration(text)
	if err != nil || pace == 0 {
		return 0, errors.New("neither step nor a duration above 0, such as 1.5s")
	}
	return pace, nil
}

// healKeepingPace is Cluster.Heal, but slow motion goes on, so that one can watch the repair.
func healKeepingPace(env *command.Env, nodes []string) (healed bool, err error) {
	p, motion := env.Playground, lab.MotionOf(env)
	pace, slow := motion.Pace()
	if !slow {
		return p.Heal(nodes...)
	}
	before := p.Faults()
	if len(nodes) == 0 {
		for _, f := range before {
			healed = f.Kind != fault.Hold && p.End(f) || healed
		}
		return healed, nil
	}
	// Only Heal can repair a part of a fault. It also delivers what waits on these links.
	if _, err := p.Heal(nodes...); err != nil {
		return false, err
	}
	after := p.Faults()
	for _, f := range before {
		switch {
		case slices.ContainsFunc(after, f.Equal):
		case f.Kind == fault.Hold:
			err = errors.Join(err, p.Break(f))
		default:
			healed = true
		}
	}
	motion.Start(p, pace)
	return healed, err
}
