package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/proto/kverr"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/waiting"
)

// The states of a node that is up, and of one that can be started.
var (
	up   = []playground.State{playground.Running}
	down = []playground.State{playground.Stopped, playground.Killed, playground.Failed}
)

// action is something that starts or ends nodes.
type action struct {
	done    string             // as in "n1 was killed"
	outcome string             // for programs
	from    []playground.State // of the nodes that it applies to
	ends    bool               // the nodes no longer count for the majority
	do      func(c *playground.Cluster, ctx context.Context, node string) error
}

var (
	stop = onNodes("stop", "Shut nodes down cleanly.", "A leader hands over leadership first.",
		action{"stopped", "stopped", up, true, (*playground.Cluster).Stop}, "stop all -y")
	kill = onNodes("kill", "Stop nodes at once, as a crash does.",
		"Data that is not synced to disk is lost, as in a power cut. But the ports refuse connections, so the\n"+
			"others soon notice. For a node that only falls silent, use `pause`.",
		action{"killed", "killed", append(slices.Clip(up), playground.Paused), true, (*playground.Cluster).Kill}, "kill leader follower -y")
	start = onNodes("start", "Start stopped nodes.", "",
		action{"started", "started", down, false, (*playground.Cluster).Start})
	restart = onNodes("restart", "Shut nodes down cleanly and start them again.", "A node that does not run is only started.",
		action{"restarted", "restarted", slices.Concat(up, down), false, restartNode})
	pause = onNodes("pause", "Freeze nodes.",
		"A node neither answers nor writes, but its connections stay open, as after SIGSTOP. Unlike after\n"+
			"SIGSTOP, its timers run on. So `events` can show that it stepped down or asked for votes while it\n"+
			"was paused. No other node hears of that before `resume`.",
		action{"paused", "paused", up, true, pauseNode}, "pause n1 n2 -y")
	resume = onNodes("resume", "Resume paused nodes.", "",
		action{"resumed", "goes on", []playground.State{playground.Paused}, false, (*playground.Cluster).Resume})
)

func restartNode(c *playground.Cluster, ctx context.Context, node string) error {
	if info, _ := c.Describe(node); !slices.Contains(down, info.State) {
		if err := c.Stop(ctx, node); err != nil {
			return err
		}
	}
	return c.Start(ctx, node)
}

func pauseNode(c *playground.Cluster, _ context.Context, node string) error {
	return c.Break(fault.Fault{Kind: fault.Pause, Node: node})
}

// onNodes returns the command for an action.
func onNodes(name, help, more string, a action, examples ...string) *command.Command {
	nodes := "NODE is a name, an address, a port or `all`. Only a running node is a `leader` or a `follower`."
	if a.takesRoles() {
		nodes = "NODE is `all`, or " + command.MemberHelp + "."
	}
	return &command.Command{
		Name: name, Args: "NODE…", Playground: true, Help: help, Example: name + " n1", MoreExamples: examples,
		More: more + "\n" + nodes,
		New: func(f *flag.FlagSet) command.Run {
			yes := new(true)
			if a.ends {
				yes = yesFlag(f)
			}
			return func(ctx context.Context, env *command.Env, args []string) (any, error) {
				if err := a.checkRoles(env, name, args); err != nil {
					return nil, err
				}
				args, err := findNodes(ctx, env, args)
				if err != nil {
					return nil, err
				}
				names, err := a.nodes(env, args)
				if err != nil {
					return nil, err
				}
				if !*yes && !cluster.Confirm(ctx, env, effectOf(env.Playground, slices.Clone(names))) {
					return command.Unchanged, nil
				}
				defer waiting.For(ctx, "until each node is "+a.done)()
				for _, name := range names {
					if err := a.do(env.Playground, ctx, name); err != nil {
						return nil, adviseRepair(env.Playground, name, err)
					}
				}
				d := done{Quorum: cluster.QuorumNow(ctx, env), what: a.sentence(names)}
				return acted{Node: strings.Join(args, " "), done: d, Outcome: a.outcome}, nil
			}
		},
	}
}

// takesRoles reports whether `leader` and `follower` can name the nodes of the action. Only running nodes have roles.
func (a action) takesRoles() bool { return slices.Contains(a.from, playground.Running) }

// checkRoles returns an error if the arguments of a command have a role that cannot name one of its nodes. A leader
// that was just paused is still the leader.
func (a action) checkRoles(env *command.Env, name string, args []string) error {
	leader, _ := env.Playground.Describe(env.Playground.Leader()) // no state without a leader
	wrongLeader := slices.Contains(args, command.LeaderWord) && !slices.Contains(a.from, leader.State)
	if a.takesRoles() || (!wrongLeader && !slices.Contains(args, command.FollowerWord)) {
		return nil
	}
	return fmt.Errorf("%w, or write `%s all`", errNoRole, name)
}

// adviseRepair names `heal` in the error of an action on a node, if the node's broken disk has caused that error.
func adviseRepair(c *playground.Cluster, name string, err error) error {
	breaksDisk := func(f fault.Fault) bool { return f.Kind == fault.FailDisk && f.Node == name }
	refusal, isRefused := errors.AsType[*playground.StateError](err)
	if !slices.ContainsFunc(c.Faults(), breaksDisk) || (isRefused && refusal.State != playground.Failed) {
		return err
	}
	return kverr.Advise(err, "First repair its disk with `heal "+name+"`.")
}

// nodes returns the nodes that arguments name, each once. A node in the wrong state comes first, so that the action
// fails before it has changed another one.
func (a action) nodes(env *command.Env, args []string) ([]string, error) {
	if i := slices.Index(args, "all"); i >= 0 {
		args = slices.Concat(args[:i], args[i+1:])
		for _, n := range env.Playground.Nodes() {
			if slices.Contains(a.from, n.State) {
				args = append(args, n.Name)
			}
		}
		if len(args) == 0 {
			return nil, command.NotFound("no node can be %s; `nodes` shows their states", a.done)
		}
	}
	var names []string
	for _, name := range args {
		switch info, err := env.Playground.Describe(name); {
		case err != nil:
			return nil, a.adviseNoNode(name, err)
		case slices.Contains(names, name):
		case slices.Contains(a.from, info.State):
			names = append(names, name)
		default:
			names = slices.Insert(names, 0, name)
		}
	}
	return names, nil
}

// sentence says that the action was done to nodes.
func (a action) sentence(names []string) string {
	if len(names) == 1 {
		return names[0] + " was " + a.done
	}
	return words.List(names) + " were " + a.done
}

// findNodes returns the words with the names of nodes in the place of roles, addresses and ports.
func findNodes(ctx context.Context, env *command.Env, words []string) ([]string, error) {
	return command.Roster{Playground: env.Playground, AwaitsElection: env.AwaitsElection}.Find(ctx, words...)
}

// errNoRole is the error of a role where a command needs a node that does not run.
var errNoRole = errors.New("only a running node is a leader or a follower; name the node")
