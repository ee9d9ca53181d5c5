package cluster

import (
	"context"
	"flag"

	"kv/client"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/waiting"
)

var promote = &command.Command{
	Name: "promote", Args: "MEMBER", Help: "Give a learner a vote.", Writes: true,
	More:      "It waits until the learner has caught up, and changes nothing before.",
	Example:   "promote n3",
	NotOnEtcd: "use `etcdctl member promote`",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		name, err := nameOf(ctx, env, args[0])
		if err != nil {
			return nil, err
		}
		defer waiting.For(ctx, "until "+name+" has caught up")()
		m, err := env.Client.PromoteMember(ctx, name)
		if err != nil {
			return nil, err
		}
		return roleGivenTo(ctx, env, m), nil
	},
}

var demote = &command.Command{
	Name: "demote", Args: "MEMBER", Help: "Make a member a learner, which has no vote.", Writes: true,
	More: "A learner gets the log and serves clients, but never leads and does not count for the majority. A leader\n" +
		"hands over first. The cluster refuses a demotion that would leave it without a majority.",
	Example:      "demote n3",
	MoreExamples: []string{"demote n3 -y"},
	NotOnEtcd:    "etcd cannot take the vote from a member",
	New: func(f *flag.FlagSet) command.Run {
		yes := f.Bool("y", false, "do not ask")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			m, err := demoting.run(ctx, env, args[0], *yes)
			if m == nil {
				return command.Unchanged, err
			}
			return roleGivenTo(ctx, env, *m), nil
		}
	},
}

// roleGiven is the answer to `promote` and `demote`.
type roleGiven struct {
	Name   string           `json:"member"`
	Voter  bool             `json:"voter"`
	Quorum condition.Quorum `json:"quorum,omitzero"`
	Took   print.Duration   `json:"took_ms" print:"took"`
}

func roleGivenTo(ctx context.Context, env *command.Env, m client.Member) roleGiven {
	return roleGiven{Name: m.Name, Voter: !m.StaysLearner, Quorum: QuorumNow(ctx, env)}
}

// Text implements print.Texter.
func (r roleGiven) Text() string {
	text := "OK  " + r.Name + " is a learner."
	if r.Voter {
		text = "OK  " + r.Name + " is a voter."
	}
	if r.Quorum.Voters > 0 {
		text += "  " + r.Quorum.String() + "."
	}
	return text
}

// Plain implements print.Plainer.
func (r roleGiven) Plain() string { return r.Name }
