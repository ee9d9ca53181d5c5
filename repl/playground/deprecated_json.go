package playground

import (
	"cmp"
	"context"
	"flag"
	"strings"

	"kv/node/playground/faultnet"
	"kv/proto/fault"
	"kv/repl/command"
	"kv/repl/print"
)

// This file adds the fields of release e01555d to JSON and CSV; package print explains DeprecatedFields.

// oldOutcomes are the values of the field done, by command.
var oldOutcomes = map[string]string{
	"stop": "stopped", "kill": "killed", "start": "started", "restart": "restarted", "pause": "paused", "resume": "goes on", "wipe": "wiped",
	"add": "added", "elect": "timed out", "timeout": "timed out", "heal": "healed", "release": "released",
}

// This runs after the init of deprecated.go, whose commands and translations it extends.
func init() {
	for _, c := range Commands {
		inner := c.Translate
		c.Translate = func(f *flag.FlagSet) func(*command.Call) error {
			var translate func(*command.Call) error
			if inner != nil {
				translate = inner(f)
			}
			return func(call *command.Call) (err error) {
				if translate != nil {
					err = translate(call)
				}
				call.Run = withOldDone(c.Name, call.Run)
				return err
			}
		}
	}
}

// oldDone is an answer with the command that it answers.
type oldDone struct {
	done
	command string
	nodes   []string
}

func withOldDone(name string, run command.Run) command.Run {
	return func(ctx context.Context, env *command.Env, args []string) (any, error) {
		nodes, _ := byRole(env, args) // the command reports the error
		answer, err := run(ctx, env, args)
		if d, ok := answer.(done); ok {
			answer = oldDone{d, name, nodes}
		}
		return answer, err
	}
}

func (d oldDone) DeprecatedFields() (string, map[string]any) {
	nodes := strings.Join(d.nodes, " ")
	values := map[string]any{"node": cmp.Or(d.fault.Node, nodes), "done": oldOutcomes[d.command]}
	switch d.command {
	case "add":
		values["votes"] = d.votes
		return "node done votes took_ms", values
	case "heal", "release":
		values["wires"] = cmp.Or(nodes, "all")
		return "wires done took_ms", values
	case "heal-disk":
		values["disk"] = "sound"
		return "node disk took_ms", values
	case "slow-disk":
		values["disk"], values["delay_ms"] = "slow", print.Duration(d.fault.Delay)
		return "node disk delay_ms took_ms", values
	case "fail-disk":
		values["disk"] = map[bool]string{true: "full", false: "fails"}[d.fault.Full]
		return "node disk took_ms", values
	case "clock":
		values["speed"] = d.fault.Speed
		return "node speed took_ms", values
	}
	if oldOutcomes[d.command] != "" {
		return "node done took_ms", values
	}
	names, values := broken{d.fault}.DeprecatedFields()
	return names + " took_ms", values
}

func (b broken) DeprecatedFields() (string, map[string]any) {
	groups := []string{}
	for _, g := range b.Groups {
		groups = append(groups, strings.Join(g, " "))
	}
	values := map[string]any{"fault": b.String(), "kind": b.Kind, "from": cmp.Or(b.From, b.Node), "to": b.To, "one_way": b.OneWay,
		"groups": groups, "percent": b.Percent, "effect": describe(b.Fault)}
	if b.Kind == fault.Delay || b.Kind == fault.SlowDisk {
		values["mean_ms"], values["jitter_ms"] = print.Duration(b.Delay), print.Duration(b.Jitter)
	}
	return "fault kind from? to? one_way groups mean_ms jitter_ms percent? effect", values
}

func (node) DeprecatedFields() (string, map[string]any) {
	return "name state reason address=kv_address raft_address data_dir", nil
}

func (m message) DeprecatedFields() (string, map[string]any) {
	names := "number=id from to answer kind message=text term? index? entries age_ms state"
	if m.State == faultnet.Delivered || m.State == faultnet.Lost {
		names = "done=state " + names + " took_ms"
	}
	return names, map[string]any{"answer": m.raw.Response, "kind": m.raw.Kind, "term": m.raw.Term, "index": m.raw.Index, "entries": m.raw.Entries}
}
