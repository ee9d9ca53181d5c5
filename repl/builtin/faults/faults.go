package faults

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"slices"
	"strconv"
	"strings"
	"time"

	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// reader fills a fault from the arguments of its command.
type reader func(args []string) error

// breaks turns c into the command that injects a kind of fault. define defines the flags of the fault.
func breaks(kind fault.Kind, c command.Command, define func(*flag.FlagSet, *fault.Fault) reader) *command.Command {
	c.Name, c.Playground = string(kind), true
	c.New = func(flags *flag.FlagSet) command.Run {
		f := &fault.Fault{Kind: kind}
		read, yes := define(flags, f), new(bool)
		if kind != fault.Clock && kind != fault.Lie && kind != fault.Hold {
			yes = yesFlag(flags)
		}
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			n := countNodes(c.Args, args)
			names, err := findNodes(ctx, env, args[:n])
			if err != nil {
				return nil, err
			}
			if err := read(append(names, args[n:]...)); err != nil {
				return nil, err
			}
			p := env.Playground
			if disables(p, *f) && !*yes && !cluster.Confirm(ctx, env, effectOf(p, nil, *f)) {
				return command.Unchanged, nil
			}
			if err := p.Break(*f); err != nil {
				return nil, err
			}
			if !isTotal(*f) { // the count of the voters takes a slow one for reachable
				return injected(*f, condition.Quorum{}), nil
			}
			return injected(*f, cluster.QuorumNow(ctx, env)), nil
		}
	}
	return &c
}

// countNodes returns how many arguments of a fault are nodes. An amount may follow them, which may look like a port.
func countNodes(declared string, args []string) int {
	params := command.ParseSignature(declared)
	if params[len(params)-1].Name == command.Node {
		return len(args)
	}
	return len(args) - 1
}

// ofNode reads the name of one node.
func ofNode(_ *flag.FlagSet, f *fault.Fault) reader {
	return func(args []string) error {
		f.Node = args[0]
		return nil
	}
}

// between reads the names of two nodes, or none for all.
func between(flags *flag.FlagSet, f *fault.Fault) reader {
	flags.BoolVar(&f.OneWay, "one-way", false, "only messages from the first node to the second")
	return func(args []string) error {
		switch len(args) {
		case 0:
		case 1:
			return command.Misuse("name two nodes, or none")
		default:
			f.From, f.To = args[0], args[1]
		}
		return nil
	}
}

// amount reads the last argument into to, and the others with nodes.
func amount[V any](nodes reader, to *V, parse func(string) (V, error)) reader {
	return func(args []string) (err error) {
		last := len(args) - 1
		if *to, err = parse(args[last]); err != nil {
			return command.Misuse("%q is %v", args[last], err)
		}
		return nodes(args[:last])
	}
}

// number reads a number with or without its unit, as in 30% and 2x.
func number(text string) (float64, error) {
	n, err := strconv.ParseFloat(strings.TrimRight(text, "%x"), 64)
	if err != nil {
		return 0, errors.New("not a number")
	}
	return n, nil
}

var partition = breaks(fault.Partition, command.Command{
	Args: "NODE… | NODE…", Help: "Split the network, as in `partition n1 | n2 n3`.", Example: "partition n1 | n2 n3",
	MoreExamples: []string{"partition n1 | n2 -y"},
	More:         "Messages pass within each side only. Nodes that are not named form one more side. A new\npartition replaces the old one.",
}, func(_ *flag.FlagSet, f *fault.Fault) reader {
	return func(args []string) error {
		for side := range strings.SplitSeq(strings.Join(args, " "), "|") {
			f.Groups = append(f.Groups, strings.Fields(side))
			if strings.TrimSpace(side) == "" {
				return command.Misuse("name nodes on both sides of |")
			}
		}
		return nil
	}
})

var isolate = breaks(fault.Isolate, command.Command{
	Args: "NODE", Help: "Cut a node off from all others.", Example: "isolate n1",
	MoreExamples: []string{"isolate leader -y"},
}, ofNode)

var cut = breaks(fault.Cut, command.Command{
	Args: "NODE NODE", Help: "Block messages between two nodes.", Example: "cut n1 n2",
	MoreExamples: []string{"cut leader follower -one-way -y"},
}, between)

var delay = breaks(fault.Delay, command.Command{
	Args: "NODE NODE TIME", Help: "Delay messages between two nodes.", Example: "delay n1 n2 50ms -jitter 20ms",
	MoreExamples: []string{"delay n1 n2 200ms -one-way -y"},
}, func(flags *flag.FlagSet, f *fault.Fault) reader {
	command.Value(flags, &f.Jitter, "jitter", "vary the delay by up to `TIME` in either direction", command.Duration)
	return amount(between(flags, f), &f.Delay, command.Duration)
})

var drop = breaks(fault.Drop, command.Command{
	Args: "NODE NODE PERCENT", Help: "Lose some of the messages between two nodes.", Example: "drop n1 n2 30",
	More:         "A leader waits 5 s before it resends lost entries, because TCP loses no single message.",
	MoreExamples: []string{"drop n1 n2 100 -one-way -y"},
}, func(flags *flag.FlagSet, f *fault.Fault) reader { return amount(between(flags, f), &f.Percent, number) })

var slowDisk = breaks(fault.SlowDisk, command.Command{
	Args: "NODE TIME", Help: "Slow down the disk of a node.", More: "Each sync takes that much longer.",
	Example: "slow-disk n1 100ms", MoreExamples: []string{"slow-disk leader 10s -y"},
}, func(flags *flag.FlagSet, f *fault.Fault) reader {
	return amount(ofNode(flags, f), &f.Delay, command.Duration)
})

var failDisk = breaks(fault.FailDisk, command.Command{
	Args: "NODE", Help: "Make the disk of a node fail.", Example: "fail-disk n1 -full",
	MoreExamples: []string{"fail-disk leader -y"},
	More:         "The node stops with its next write. `heal` repairs the disk, then `start` the node.",
}, func(flags *flag.FlagSet, f *fault.Fault) reader {
	flags.BoolVar(&f.Full, "full", false, "fail because no space is left")
	return ofNode(flags, f)
})

var clock = breaks(fault.Clock, command.Command{
	Args: "NODE SPEED", Help: "Run the clock of a node fast or slow.", Example: "clock n1 10",
	More: "Leases and the age of the history depend on it; elections do not.",
}, func(flags *flag.FlagSet, f *fault.Fault) reader { return amount(ofNode(flags, f), &f.Speed, number) })

var lie = breaks(fault.Lie, command.Command{
	Args: "NODE disk|log", Help: "Make a node lie, which Raft does not tolerate.", Example: "lie n2 disk",
	MoreExamples: []string{"lie n3 log"},
	More: "disk  Its disk only pretends to sync. `kill` then loses all that the node has\n" +
		"      confirmed during the lie, its votes included.\n" +
		"log   It claims the newest log when it asks for votes.\n\n" +
		"Confirmed writes may be lost, a term may get two leaders, and a node may stop for\n" +
		"good to protect its data. `why`, `log` and `check` show such damage.\n\n" +
		"`heal` ends the lie and makes the disk's writes durable, but repairs no damage.\n" +
		"A playground with -data refuses lies. `learn 5.1` begins the lessons about them.",
}, func(_ *flag.FlagSet, f *fault.Fault) reader {
	return func(args []string) error {
		f.Node, f.About = args[0], args[1]
		if f.About != fault.AboutDisk && f.About != fault.AboutLog {
			return command.Misuse("%q is neither disk nor log", f.About)
		}
		return nil
	}
})

var heal = &command.Command{
	Name: "heal", Args: "[NODE] [NODE]", Playground: true, Help: "Repair all faults, those of one node, or one connection.",
	More: "A paused node resumes. A stopped node stays stopped: `start` it. Slow motion goes on: `release` ends it.", Example: "heal",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		args, err := findNodes(ctx, env, args)
		if err != nil {
			return nil, err
		}
		before := env.Playground.Faults()
		healed, err := healKeepingPace(env, args)
		if err != nil {
			return nil, err
		}
		noteEndedLies(env, before)
		return afterHealing(ctx, env, healed, args), nil
	},
}

// noteEndedLies tells a person which of some faults were lies, and have ended. They may have meant to repair only the
// network.
func noteEndedLies(env *command.Env, before []fault.Fault) {
	for _, f := range before {
		if env.Screen && f.Kind == fault.Lie && !slices.ContainsFunc(env.Playground.Faults(), f.Equal) {
			env.Note("%s no longer lies: this has ended `%s`.", f.Node, f)
		}
	}
}

// afterHealing returns the answer to a repair, and tells a person which nodes still do not run.
func afterHealing(ctx context.Context, env *command.Env, healed bool, nodes []string) any {
	for _, n := range env.Playground.Nodes() {
		isWipedVoter := n.State == playground.Wiped && slices.Contains(env.Playground.Voters(), n.Name)
		if env.Screen && (n.State == playground.Diverged || n.State == playground.Removed || isWipedVoter) {
			env.Note("%s.", explainState(n))
		}
		if env.Screen && slices.Contains(down, n.State) {
			state := n.State
			if state == playground.Failed {
				state = "down"
			}
			env.Note("%s is still %s: `start %[1]s`.", n.Name, state)
		}
	}
	if !healed {
		return nothingHealed{repairedOf("nothing to heal", nodes, done{})}
	}
	return repairedOf("healed", nodes, done{Quorum: cluster.QuorumNow(ctx, env)})
}

// broken is a fault in the list of `faults`.
type broken struct {
	Kind     fault.Kind      `json:"kind" csv:"2"`
	Groups   [][]string      `json:"groups" csv:"6"`
	Node     string          `json:"node,omitempty"`
	From     string          `json:"from" csv:"3" print:"null"` // or the node of a fault that concerns a single one
	To       string          `json:"to" csv:"4" print:"null"`
	OneWay   bool            `json:"one_way" csv:"5"`
	DelayNs  time.Duration   `json:"delay_ns,omitempty"`
	JitterNs time.Duration   `json:"jitter_ns,omitempty"`
	Percent  float64         `json:"percent" csv:"9" print:"null"`
	Speed    float64         `json:"speed,omitempty"`
	Full     bool            `json:"full,omitempty"`
	Rate     fault.Rate      `json:"bits_per_second,omitempty"`
	About    string          `json:"about,omitempty"`
	Fault    string          `json:"fault" csv:"1"`   // the command that injects it
	Mean     *print.Duration `json:"mean_ms" csv:"7"` // nil unless the fault delays something, as Jitter
	Jitter   *print.Duration `json:"jitter_ms" csv:"8"`
	Effect   string          `json:"effect" csv:"10"`
}

func brokenOf(f fault.Fault) broken {
	b := broken{
		Kind: f.Kind, Groups: append([][]string{}, f.Groups...), Node: f.Node, From: cmp.Or(f.From, f.Node), To: f.To, OneWay: f.OneWay,
		DelayNs: f.Delay, JitterNs: f.Jitter, Percent: f.Percent, Speed: f.Speed, Full: f.Full, Rate: f.Rate,
		About: f.About, Fault: f.String(), Effect: describe(f),
	}
	if f.Kind == fault.Delay || f.Kind == fault.SlowDisk {
		b.Mean, b.Jitter = new(print.Duration(f.Delay)), new(print.Duration(f.Jitter))
	}
	return b
}

// Text implements print.Texter.
func (b broken) Text() string { return b.Fault }

// Plain implements print.Plainer.
func (b broken) Plain() string { return b.Fault }

var faults = &command.Command{
	Name: "faults", Playground: true, Changes: never, Help: "List the current faults.",
	More:         "Each line is the command that injects the fault.",
	MoreExamples: []string{"faults -all"},
	New: func(f *flag.FlagSet) command.Run {
		past := f.Bool("all", false, "list all faults, repairs, stops and starts so far, with their times")
		return func(_ context.Context, env *command.Env, _ []string) (any, error) {
			if *past {
				return pastActions(env), nil
			}
			all := []broken{}
			for _, f := range env.Playground.Faults() {
				all = append(all, brokenOf(f))
			}
			if len(all) == 0 && env.Screen {
				return "There are no faults.", nil
			}
			return all, nil
		}
	},
}

// pastAction is a line of `faults -all`.
type pastAction struct {
	Time   time.Time `json:"time"`
	Action string    `json:"action"`
}

// Text implements print.Texter.
func (a pastAction) Text() string { return a.Time.Format("15:04:05.000") + "  " + a.Action }

// Plain implements print.Plainer.
func (a pastAction) Plain() string { return a.Text() }

func pastActions(env *command.Env) any {
	all := []pastAction{}
	for _, a := range env.Playground.Actions() {
		all = append(all, pastAction{a.Time, a.Text})
	}
	if len(all) == 0 && env.Screen {
		return "There were no faults."
	}
	return all
}
