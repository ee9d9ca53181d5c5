package faults

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"kv/internal/wait"
	"kv/internal/words"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/proto/kverr"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/syntax"
	"kv/repl/waiting"
)

var add = &command.Command{
	Name: "add", Args: "[NODE]", Playground: true, Help: "Start a new node and add it to the cluster.",
	More: "It joins as a learner and, without -learner, gets a vote once it has caught up. The command waits until\n" +
		"it has caught up, unless it is interrupted, or the time of -wait or of a given -timeout is over.",
	Example: "add", MoreExamples: []string{"add n5 -learner -wait 30s"},
	New: func(f *flag.FlagSet) command.Run {
		var limit time.Duration
		command.Value(f, &limit, "wait", "give up after `TIME` (default: no limit)", command.Duration)
		learner := f.Bool("learner", false, "let the node stay a learner, which has no vote")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			return addNode(ctx, env, command.First(args), *learner,
				cmp.Or(limit, command.GivenTimeout(env.Client), math.MaxInt64))
		}
	},
}

func addNode(ctx context.Context, env *command.Env, wanted string, learner bool, limit time.Duration) (any, error) {
	defer explainWait(ctx, env, wanted)()
	adding, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	name, isReady, err := env.Playground.AddAs(adding, wanted, learner)
	isLate := !isReady && adding.Err() != nil && ctx.Err() == nil
	switch {
	case isLate && err == nil:
		err = fmt.Errorf("%s has joined, but has not caught up within %s; it has no vote yet", name, limit)
	case isLate:
		err = fmt.Errorf("the new node has not joined within %s, so kv has deleted it", limit)
	case err != nil && strings.Contains(wanted, ":"):
		return nil, kverr.Advise(err, "To add a node that runs already, write `join "+syntax.Quote(wanted)+"`.")
	}
	if forHeal := waitForHeal(env.Playground, wanted); err != nil && adding.Err() != nil && forHeal != "" {
		return nil, kverr.Advise(err, "`add` was waiting "+forHeal+".")
	}
	if err != nil {
		return nil, adviseRepair(env.Playground, wanted, err)
	}
	d := done{Node: name, Quorum: cluster.QuorumNow(ctx, env)}
	if learner {
		d.what = "It is a learner"
	} else if !isReady {
		env.Note("%s gets its vote once it has caught up.", name)
	}
	return added{Node: name, done: d, Outcome: "added", Votes: isReady && !learner}, nil
}

// explainWait says what the `add` of a node is waiting for, until end is called. name is "" if kv chooses it.
func explainWait(ctx context.Context, env *command.Env, name string) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var explaining sync.WaitGroup
	if waiting.Attended(ctx) {
		explaining.Go(func() { showWait(ctx, env.Playground, name) })
	} else if env.Client != nil {
		explaining.Go(func() { remarkOnWait(ctx, env, name) })
	}
	return func() { cancel(); explaining.Wait() }
}

// showWait keeps a person's waiting line up to date. Without a text of its own, that line says what a write would be
// waiting for.
func showWait(ctx context.Context, p *playground.Cluster, name string) {
	for ctx.Err() == nil {
		shown := waitForHeal(p, name)
		end := waiting.For(ctx, shown)
		for wait.Sleep(ctx, time.Second) && waitForHeal(p, name) == shown {
		}
		end()
	}
}

// remarkAfter is longer than an ordinary election, so that a script gets no remark about one.
const remarkAfter = 5 * time.Second

// remarkOnWait tells a script, which has no waiting line, once what keeps a new node out and how to end that.
func remarkOnWait(ctx context.Context, env *command.Env, name string) {
	for pause := remarkAfter; wait.Sleep(ctx, pause); pause = time.Second {
		if forHeal := waitForHeal(env.Playground, name); forHeal != "" {
			env.Warn("`add` is waiting " + forHeal + ".")
			return
		}
		c, _ := condition.In(env).Look(ctx, env) // the condition says if no member answers
		if cause, advice := c.Cause(""); cause != "" && ctx.Err() == nil {
			advice = strings.TrimSuffix(advice, " "+c.Reading())
			env.Warn("`add` is waiting: " + cause + ". " + advice)
			return
		}
	}
}

// waitForHeal completes "waiting" if faults keep a new node from the leader. Otherwise it returns "".
func waitForHeal(p *playground.Cluster, name string) string {
	name = cmp.Or(name, "new") // no fault names a node that does not exist yet, so any unused name will do
	leader := p.Leader()
	isCut := !p.Network().Connected(leader, name)
	var faults []string
	for _, f := range p.Faults() {
		namesNode := f.Node == name || f.From == name || f.To == name
		cuts := isCut && (namesNode || f.Kind == fault.Partition || f.Node == leader)
		isSlow := f.Delay >= time.Second || (f.Kind == fault.Throttle && f.Rate < 256e3) // less only slows a join
		stalls := namesNode && (f.Kind == fault.Drop || isSlow)
		if cuts || stalls {
			faults = append(faults, "`"+f.String()+"`")
		}
	}
	if leader == "" || len(faults) == 0 {
		return ""
	}
	return "for `heal`, because the new node is kept from the leader by " + words.List(faults)
}
