// Package cluster has the commands that show and change the members of a cluster, and `health` with its findings.
package cluster

import (
	"context"
	"time"

	"kv/client"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/condition"
)

// Commands are the commands of this package.
var Commands = []*command.Command{
	leader, members, status, health, ping, diff, join, transfer, remove, promote, demote, snapshot, settings,
}

// view is the cluster as its members describe it.
type view struct {
	condition.Facts
	// lookAgain returns newer facts.
	lookAgain func() condition.Facts
	// playground runs the nodes; nil for a cluster elsewhere.
	playground *playground.Cluster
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

// look asks all members how they are. An error means that none answered.
func look(ctx context.Context, env *command.Env) (view, error) {
	f, again, err := condition.In(env).Examine(ctx, env)
	return view{Facts: f, lookAgain: again, playground: env.Playground}, err
}

// committed returns the highest log index that any member knows to be committed.
func (v view) committed() (index uint64) {
	for _, a := range v.Own {
		index = max(index, a.Value.CommitIndex, a.Value.AppliedIndex)
	}
	return index
}

// behind returns how many committed entries a member lacks.
func (v view) behind(applied uint64) uint64 {
	committed := v.committed()
	return committed - min(committed, applied)
}

// condition returns what the view says about the cluster.
func (v view) condition() condition.Condition { return v.links.AddTo(condition.Assess(v.Facts)) }

// advise returns the advice for a cause, which concerns some members or else the whole cluster.
func (v view) advise(cause condition.Cause, members ...string) string {
	return v.condition().Advise(cause, members...)
}

// reaches reports whether the leader is in contact with a member, or is that member.
func (v view) reaches(i int) bool { return v.FromLeader && v.condition().Members[i].InContact }

// quorum counts the voters that can work together.
func (v view) quorum() condition.Quorum { return v.condition().Quorum }
