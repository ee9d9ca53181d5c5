package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"

	"kv/internal/words"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/session"
)

var join = &command.Command{
	Name: "join", Args: "ADDRESS", Help: "Add the waiting node at an address to the cluster.", Writes: true,
	More: "ADDRESS is the client address of a running node that belongs to no cluster. The node starts as a\n" +
		"learner and, without -learner, gets its vote once it has caught up. If all members have moved, join\n" +
		"connects them again. `kv node` without -bootstrap or -join starts such a node; see `help node`.",
	Example:      "join localhost:8083",
	MoreExamples: []string{"join localhost:8083 -learner"},
	NotOnEtcd:    "use `etcdctl member add`",
	New: func(f *flag.FlagSet) command.Run {
		learner := f.Bool("learner", false, "let the node stay a learner, which has no vote")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			add := env.Client.AddMember
			if *learner {
				add = env.Client.AddLearner
			}
			m, err := add(ctx, args[0])
			if err != nil {
				return nil, adviseJoin(ctx, env, args[0], err)
			}
			condition.SaidMember(env, m.Name)
			return joined{
				Name: m.Name, Address: m.KVAddress, Role: client.RoleLearner, StaysLearner: m.StaysLearner,
			}, nil
		}
	},
}

// adviseJoin explains the error of a `join` that was given the name of a node in place of its address.
func adviseJoin(ctx context.Context, env *command.Env, word string, err error) error {
	if !errors.Is(err, kverr.ErrNodeUnreachable) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, topologyWait)
	defer cancel()
	m, _ := env.Client.Members(ctx) // without an answer, no name is known
	isName := kverr.ErrNodeUnreachable.Withf("%s is the name of a node, but `join` needs an address", word)
	switch {
	case slices.Contains(m.Names(), word):
		return kverr.Advise(isName, word+" is a member already. If it does not run, start it.")
	case env.Playground != nil && command.IsNodeName(word):
		return kverr.Advise(isName, "To start a new node in the playground, write `add "+word+"`.")
	case env.Playground != nil:
		return kverr.Advise(err, "Check the address, and whether the node runs. `add` starts a new node.")
	default:
		return err
	}
}

// joined is the answer to `join`.
type joined struct {
	Name    string         `json:"joined" csv:"1"`
	Address string         `json:"address"`
	Role    client.Role    `json:"role" csv:"2"`
	Took    print.Duration `json:"took_ms" csv:"3" print:"took"`

	StaysLearner bool `json:"stays_learner"`
}

// Text implements print.Texter.
func (j joined) Text() string {
	if j.StaysLearner {
		return "OK  " + j.Name + " is a member, and stays a learner."
	}
	return "OK  " + j.Name + " is a member. It gets its vote once it has caught up."
}

// Plain implements print.Plainer.
func (j joined) Plain() string { return j.Name }

var remove = &command.Command{
	Name: "remove", Args: "MEMBER", Help: "Remove a member from the cluster.", Writes: true,
	More: "The member stops and cannot return with its data. The cluster refuses a removal that would leave\n" +
		"it without a majority. MEMBER is a name, an address, a port or `leader`; kv does not choose a\n" +
		"follower for you.",
	Example:      "remove n3",
	MoreExamples: []string{"remove n3 -y"},
	NotOnEtcd:    "use `etcdctl member remove` for a member, and `delete KEY` for a key",
	New: func(f *flag.FlagSet) command.Run {
		yes := f.Bool("y", false, "do not ask")
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			m, err := removing.run(ctx, env, args[0], *yes)
			if m == nil {
				return command.Unchanged, err
			}
			condition.SaidMember(env, m.Name)
			return removed{Name: m.Name}, nil
		}
	},
}

// lossOfVote is a change after which a member does not vote: a removal or a demotion.
type lossOfVote struct {
	verb     string
	question string // NAME stands for the member
	call     func(*client.Client, context.Context, string) (client.Member, error)
}

var (
	removing = lossOfVote{"remove", "Remove NAME for good?", (*client.Client).RemoveMember}
	demoting = lossOfVote{"demote", "Make NAME a learner?", (*client.Client).DemoteMember}
)

// run asks, and makes the change to the member that a word stands for. It returns nil unless the change was made.
func (l lossOfVote) run(ctx context.Context, env *command.Env, word string, yes bool) (*client.Member, error) {
	name, err := nameOf(ctx, env, word)
	if err != nil {
		return nil, err
	}
	if word == command.FollowerWord && name != word {
		err := client.ErrMemberNotFound.Withf("kv does not choose which follower to %s", l.verb)
		return nil, kverr.Advise(err, "Name the member; `members` lists them.")
	}
	if !yes {
		confirmed, err := session.ConfirmCurrent(env, func() (string, error) {
			ctx, stop := limitAnew(ctx, env)
			defer stop()
			return l.describe(ctx, env, name)
		})
		if !confirmed {
			return nil, err
		}
		var stop func()
		ctx, stop = limitAnew(ctx, env)
		defer stop()
	}
	m, err := l.call(env.Client, ctx, name)
	if err != nil {
		return nil, l.explain(ctx, env, name, err)
	}
	return &m, nil
}

// limitAnew lets the limit of -timeout begin again, because the time that a person took to answer does not count.
func limitAnew(ctx context.Context, env *command.Env) (_ context.Context, stop func()) {
	timeout, isGiven := env.Client.Timeout()
	if !isGiven || !env.Audience.IsAsked() {
		return ctx, func() {}
	}
	return env.Client.LimitOutage(ctx, timeout)
}

// explain adds advice to an error.
func (l lossOfVote) explain(ctx context.Context, env *command.Env, name string, err error) error {
	if l.verb == "remove" { // which sounds like a command for keys
		return adviseDelete(ctx, env, name, err)
	}
	return err
}

// nameOf returns the name of the member that a word stands for, or the word if it stands for none.
func nameOf(ctx context.Context, env *command.Env, word string) (string, error) {
	cluster := command.Roster{Playground: env.Playground, Client: env.Client, AwaitsElection: env.AwaitsElection}
	names, err := cluster.Find(ctx, word)
	return command.First(names), err
}

// describe returns the question whether to make the change. It fails if the change cannot succeed.
func (l lossOfVote) describe(ctx context.Context, env *command.Env, name string) (string, error) {
	err := session.NeedMajority(ctx, env)
	if err != nil {
		return "", err
	}
	if isNoMember(ctx, env, name) {
		return "", l.explain(ctx, env, name, client.ErrMemberNotFound.Withf("member %q does not exist", name))
	}
	cluster := topologyOf(ctx, env)
	loses, effect := cluster.apply(removal(name))
	if loses && env.Audience.IsAsked() {
		return "", l.unsafe(name, cluster.quorum())
	}
	return effect + strings.Replace(l.question, "NAME", name, 1), nil
}

// unsafe returns the error with which the cluster would refuse a change that leaves no majority.
func (l lossOfVote) unsafe(name string, left condition.Quorum) error {
	if left.Voters == 0 {
		err := kverr.ErrUnsafeRemoval.Withf("cannot %s %q: it is the only voter", l.verb, name)
		return kverr.Advise(err, "A cluster needs a voter. First add another member, or `promote` a learner.")
	}
	return kverr.ErrUnsafeRemoval.Withf("cannot %s %q: only %d of %s would be reachable, which is no majority",
		l.verb, name, left.Reachable, words.Count(left.Voters, "voter"))
}

// isNoMember reports whether the leader says that no member has a name.
func isNoMember(ctx context.Context, env *command.Env, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, topologyWait)
	defer cancel()
	m, err := env.Client.Members(ctx)
	return err == nil && m.FromLeader && !slices.Contains(m.Names(), name)
}

// adviseDelete names `delete` in the error about a member that does not exist, if there are keys with its name.
func adviseDelete(ctx context.Context, env *command.Env, name string, err error) error {
	if !errors.Is(err, client.ErrMemberNotFound) || name == "" {
		return err
	}
	keys, failed := env.Client.List(ctx, name, client.KeysOnly(), client.Limit(1))
	if failed != nil {
		return err
	}
	for kv := range keys.All() {
		switch {
		case kv.Key == name:
			line := command.PasteLine(env.LineStart, []string{"delete", name}, nil)
			err = kverr.Advise(err, "`remove` is for members. To delete the key, write `"+line+"`.")
		case kv.Key != "" && strings.HasSuffix(name, "/"):
			line := command.PasteLine(env.LineStart, []string{"delete", name}, []string{"-prefix"})
			err = kverr.Advise(err, "`remove` is for members. To delete the keys with this prefix, write `"+line+"`.")
		}
	}
	return err
}

// removed is the answer to `remove`.
type removed struct {
	Name string         `json:"removed" csv:"1"`
	Took print.Duration `json:"took_ms" csv:"2" print:"took"`
}

// Draw implements print.Drawer.
func (r removed) Draw(width int) string {
	return print.Prose("OK  " + r.Name + " is no longer a member").Draw(width)
}

var snapshot = &command.Command{
	Name: "snapshot", Args: "[MEMBER]", Help: "Take a snapshot and truncate the log.",
	More: "Members do this automatically when their log has grown enough; see `settings`. A member that lacks\n" +
		"truncated entries gets the snapshot. To save keys in a file, use `backup`.",
	Example:   "snapshot n1 -keep 100",
	NotOnEtcd: "`backup` saves the keys, and `etcdctl snapshot save` the database",
	Changes:   func([]string) bool { return true },
	New: func(f *flag.FlagSet) command.Run {
		var keep uint64
		command.Value(f, &keep, "keep", "leave the newest `N` entries in the log",
			command.Nonzero(command.Uint[uint64]))
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			s, err := env.Client.Snapshot(ctx, command.First(args), keep)
			if err != nil {
				return nil, err
			}
			t := taken{Member: s.Header.GetMember(), Index: s.Index, Term: s.Term, Size: print.Size(s.Size)}
			if s.LastIndex > 0 {
				t.Entries = s.LastIndex - s.FirstIndex + 1
			}
			return t, nil
		}
	},
}

// taken is a snapshot that was taken.
type taken struct {
	Member  string     `json:"member"`
	Index   uint64     `json:"index"` // of the last entry in it
	Term    uint64     `json:"term"`
	Size    print.Size `json:"bytes"`
	Entries uint64     `json:"log_entries"` // left in the log
}

// Text implements print.Texter.
func (t taken) Text() string {
	return fmt.Sprintf("OK  snapshot of %s up to entry %d, %s; %s left in the log",
		t.Member, t.Index, t.Size, words.Count(t.Entries, "entry"))
}

// Plain implements print.Plainer.
func (t taken) Plain() string { return strconv.FormatUint(t.Index, 10) }
