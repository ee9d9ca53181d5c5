// Package cluster has the commands about the members of a cluster, and the arithmetic of their
// majority.
package cluster

import (
	"context"
	"slices"
	"time"

	"kv/client"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/condition"
)

// Commands are the commands of this package.
var Commands = []*command.Command{
	leader, members, status, health, ping, diff, join, transfer, remove, snapshot, settings,
}

// view is the cluster as its members describe it.
type view struct {
	// Membership is from the leader or, without one, from any member.
	client.Membership
	// own is what each of the members says about itself.
	own []command.Answer[client.Status]
	// etcd: the cluster is etcd, whose leader does not say which members it reaches.
	etcd bool
	// playground runs the nodes; nil for a cluster elsewhere.
	playground *playground.Cluster
	// faults are those of a playground; zero elsewhere.
	faults condition.Faults
	// before is the condition at a recent look of this session; nil if there was none.
	before *condition.Condition
	// forPerson: a person reads the answer.
	forPerson bool
	// isTyped: a person has typed the command. Unlike forPerson, it is false for a script on a terminal.
	isTyped bool

	// Only `health` sets what follows.

	// shortCommitWait is how long the write was awaited, if -timeout has ended it before commitWait; otherwise 0.
	shortCommitWait time.Duration
	// peers is what the members that answer have found at the addresses of their -peers.
	peers []command.Answer[*kvv1.PeerCheck]
	// links are the calls that the members have tried to each other.
	links Links
	// credentials are those in the file of this client; nil in an open cluster.
	credentials *client.Credentials
	// notRenewed is why they were not renewed when that was due.
	notRenewed error
}

// recentLook is the age up to which the last look of the prompt tells who has just returned.
const recentLook = 10 * time.Second

// look asks all members how they are. An error means that none answered.
func look(ctx context.Context, env *command.Env) (view, error) {
	m, err := env.Client.Members(ctx)
	if err != nil {
		return view{}, err
	}
	env.Client.Resolve(ctx)
	v := view{etcd: env.Client.IsEtcd(ctx), playground: env.Playground, faults: condition.FaultsOf(env.Playground)}
	if before, found := condition.In(env).Recent(recentLook); found {
		v.before = &before
	}
	v.adopt(ctx, env, m)
	best, found := condition.BestInformed(v.Membership, v.own)
	if found && !v.etcd && best.Member != m.Member {
		v.askForList(ctx, env, best.Member)
	}
	condition.Settle(ctx, func() bool { return v.known().ExpectsContact() }, func() {
		v.askForList(ctx, env, best.Member)
		v.askAgain(ctx, env.Client)
	})
	return v, nil
}

// askForList takes over the list of a member, if that member answers soon.
func (v *view) askForList(ctx context.Context, env *command.Env, member string) {
	asking, cancel := context.WithTimeout(ctx, secondListWait)
	defer cancel()
	if m, err := env.Client.MembersAt(asking, member); err == nil {
		v.adopt(ctx, env, m)
	}
}

// secondListWait bounds the wait for the list of a member that knows more than the first one that has answered.
const secondListWait = time.Second

// adopt takes over a list of members, and asks those for their status that have not been asked yet.
func (v *view) adopt(ctx context.Context, env *command.Env, list client.Membership) {
	list = condition.In(env).Complete(list)
	asked := v.Names()
	added := slices.DeleteFunc(list.Names(), func(name string) bool { return slices.Contains(asked, name) })
	answers := append(v.own, command.AskMembers(ctx, added, env.Client.Status)...)
	asked = append(asked, added...)
	v.Membership, v.own = list, nil
	for _, name := range list.Names() {
		v.own = append(v.own, answers[slices.Index(asked, name)])
	}
}

// committed returns the highest log index that any member knows to be committed.
func (v view) committed() (index uint64) {
	for _, a := range v.own {
		index = max(index, a.Value.CommitIndex, a.Value.AppliedIndex)
	}
	return index
}

// behind returns how many committed entries a member lacks.
func (v view) behind(applied uint64) uint64 {
	committed := v.committed()
	return committed - min(committed, applied)
}

func (v view) known() condition.Facts {
	return condition.Facts{Membership: v.Membership, Own: v.own, Before: v.before, Etcd: v.etcd, Faults: v.faults}
}

// condition returns what the view says about the cluster.
func (v view) condition() condition.Condition {
	c := condition.Assess(v.known())
	for _, l := range v.links {
		c = c.WithRoundTrip(l.From, l.GetMember(), l.RoundTrip())
	}
	return c
}

// reaches reports whether the leader is in contact with a member, or is that member.
func (v view) reaches(i int) bool { return v.FromLeader && v.condition().Members[i].InContact }

// quorum counts the voters that can work together.
func (v view) quorum() Quorum { return Quorum(v.condition().Quorum) }
