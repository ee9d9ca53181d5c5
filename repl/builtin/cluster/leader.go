package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fatih/color"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/lab"

	"kv/internal/words"
	"kv/repl/condition"
	"kv/repl/print"
)

var leader = &command.Command{
	Name: "leader", Help: "Show which member is the leader.", Example: "leader",
	More: "Where a command takes a member, `leader` stands for it, as in `status leader`.",
	Run: func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		h, c, err := condition.In(env).Health(ctx, env)
		if err != nil {
			return nil, err
		}
		if h.Etcd && h.Role == client.RoleUnknown {
			return nil, kverr.ErrUnsupported.Withf("this release of etcd names its leader only to the role root")
		}
		if condition.IsStarting(c.Via) && h.Voters == 0 {
			starting := kverr.ErrNoLeader.Withf("no leader is known; %s is starting", h.Member)
			return nil, starting.WithAdvice("Wait until " + h.Member + " has started.")
		}
		if h.Role == client.RoleWaiting && h.Voters == 0 {
			_, err := env.Client.Members(ctx) // the node says what it is waiting for
			waiting := kverr.ErrNoLeader.Withf("no leader; %s does not belong to a cluster yet", h.Member)
			return nil, waiting.WithAdvice(print.Describe(err).Advice)
		}
		if h.Leader.Name == "" {
			text := "no leader"
			if c.MayHideLeader() {
				text += " is known"
			}
			if h.Voters > 0 { // a member that has just started does not know them yet
				text += fmt.Sprintf("; %d of %s reachable", h.Reachable, words.Count(h.Voters, "voter"))
			}
			return nil, kverr.ErrNoLeader.Withf("%s", text)
		}
		if q := (condition.Quorum{Voters: h.Voters, Reachable: h.Reachable}); !h.Quorum && !q.Majority() {
			env.Note("%s has no contact with a majority: %s.", h.Leader.Name, q)
		}
		return leading{
			Name: h.Leader.Name, Address: h.Leader.Address, Term: h.Leader.Term,
			Quorum: h.Quorum, Reachable: h.Reachable, Voters: h.Voters,
		}, nil
	},
}

// leading is the answer to `leader`.
type leading struct {
	Name      string `json:"leader" csv:"1"`
	Address   string `json:"address" csv:"2"`
	Term      uint64 `json:"term" csv:"3"`
	Quorum    bool   `json:"quorum" csv:"4"` // it is in contact with a majority
	Reachable int    `json:"reachable_voters" csv:"5"`
	Voters    int    `json:"voters" csv:"6"`
}

func leaderText(name, address string, term uint64) string {
	return fmt.Sprintf("%s  %s  term %d", color.GreenString("%s", name), address, term)
}

// Text implements print.Texter.
func (l leading) Text() string { return leaderText(l.Name, l.Address, l.Term) }

// Plain implements print.Plainer.
func (l leading) Plain() string { return l.Name }

var transfer = &command.Command{
	Name: "transfer", Args: "[MEMBER]", Help: "Transfer leadership to another member.", Writes: true,
	More: "MEMBER is " + command.MemberHelp + ".\n" +
		"Without MEMBER the leader chooses the voter with the most complete log.",
	Example: "transfer n2",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		_, isSlow := lab.MotionOf(env).Pace() // awaitSlowTransfer has to know the member
		if len(args) == 0 && (isSlow || env.Client.IsEtcd(ctx)) {
			next, err := successor(ctx, env)
			if err != nil {
				return nil, err
			}
			args = []string{next}
		}
		name, err := nameOf(ctx, env, command.First(args))
		if err != nil {
			return nil, err
		}
		l, err := env.Client.TransferLeadership(ctx, name)
		if name != "" && errors.Is(err, kverr.ErrNodeUnreachable) {
			l, err = awaitSlowTransfer(ctx, env, name, err)
		}
		if err != nil {
			return nil, err
		}
		condition.SaidLeader(env, l.Name)
		return transferred{Name: l.Name, Address: l.Address, Term: l.Term}, nil
	},
}

// electionSteps is more steps of slow motion than an election takes. Among nine nodes, it takes about 25.
const electionSteps = 40

// awaitSlowTransfer is called when the leader has given up on a transfer to a member. The leader does so in real time,
// and an election in slow motion takes longer. It returns the failure unless the member takes over after all.
func awaitSlowTransfer(ctx context.Context, env *command.Env, name string, failure error) (client.Leader, error) {
	motion := lab.MotionOf(env)
	pace, isSlow := motion.Pace()
	if !isSlow {
		return client.Leader{}, failure
	}
	if kverr.From(failure).Outcome == kverr.NotDone {
		if _, waits := motion.Next(env.Playground); waits {
			failure = kverr.Advise(failure, "Messages still wait in slow motion. Run `release`, and try again.")
		}
		return client.Leader{}, failure
	}
	ctx, cancel := context.WithTimeout(ctx, electionSteps*pace)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if l, err := env.Client.Leader(ctx); err == nil && l.Name == name {
			return l, nil
		}
	}
	return client.Leader{}, failure
}

// transferred is the answer to `transfer`: the new leader.
type transferred struct {
	Name    string         `json:"leader" csv:"1"`
	Address string         `json:"address"`
	Term    uint64         `json:"term" csv:"2"`
	Took    print.Duration `json:"took_ms" csv:"3" print:"took"`
}

// Text implements print.Texter.
func (t transferred) Text() string { return leaderText(t.Name, t.Address, t.Term) }

// Plain implements print.Plainer.
func (t transferred) Plain() string { return t.Name }
