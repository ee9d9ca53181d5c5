package cluster

import (
	"context"
	"fmt"

	"github.com/fatih/color"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

var leader = &command.Command{
	Name: "leader", Help: "Show which member is the leader.", Example: "leader",
	Run: func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		h, err := env.Client.Health(ctx)
		if err != nil {
			return nil, err
		}
		if h.Etcd && h.Role == client.RoleUnknown {
			return nil, kverr.ErrUnsupported.Withf("this release of etcd names its leader only to the role root")
		}
		if h.Leader.Name == "" {
			text := "no leader"
			if h.Voters > 0 { // a member that has just started does not know them yet
				text += fmt.Sprintf("; %d of %s reachable", h.Reachable, print.Count(h.Voters, "voter"))
			}
			return nil, kverr.ErrNoLeader.Withf("%s", text)
		}
		if !h.Quorum {
			env.Note("%s has no contact with a majority: %s.", h.Leader.Name, Quorum{h.Voters, h.Reachable})
		}
		return oldLeader{leaderOf(h.Leader), h}, nil
	},
}

// leading is a member that leads.
type leading struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Term    uint64 `json:"term"`
}

func leaderOf(l client.Leader) leading { return leading{l.Name, l.Address, l.Term} }

// Text implements print.Texter.
func (l leading) Text() string {
	return fmt.Sprintf("%s  %s  term %d", color.GreenString("%s", l.Name), l.Address, l.Term)
}

// Plain implements print.Plainer.
func (l leading) Plain() string { return l.Name }

var transfer = &command.Command{
	Name: "transfer", Args: "[MEMBER]", Help: "Transfer leadership to another member.", Writes: true,
	More:    "Without MEMBER the leader chooses the voter with the most complete log.",
	Example: "transfer n2",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		if len(args) == 0 && env.Client.IsEtcd(ctx) {
			next, err := successor(ctx, env)
			if err != nil {
				return nil, err
			}
			args = []string{next}
		}
		l, err := env.Client.TransferLeadership(ctx, command.First(args))
		if err != nil {
			return nil, err
		}
		return leaderOf(l), nil
	},
}
