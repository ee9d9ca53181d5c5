// Package cluster has the commands about the members of a cluster, and the arithmetic of their
// majority.
package cluster

import (
	"context"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
)

// Commands are the commands of this package.
var Commands = withOldForms(leader, members, status, health, ping, diff, join, transfer, remove, snapshot, settings)

// view is the cluster as its members describe it.
type view struct {
	// Membership is from the leader or, without one, from any member.
	client.Membership
	// own is what each of the members says about itself.
	own []command.Answer[client.Status]
	// etcd: the cluster is etcd, whose leader does not say which members it reaches.
	etcd bool

	// Only `health` sets what follows.

	// peers is what the members that answer have found at the addresses of their -peers.
	peers []command.Answer[*kvv1.PeerCheck]
	// network is the quorum that the faults of a playground leave; zero elsewhere.
	network Quorum
	// held: a playground holds messages.
	held bool
	// credentials are those in the file of this client; nil in an open cluster.
	credentials *client.Credentials
	// notRenewed is why they were not renewed when that was due.
	notRenewed error
}

// look asks all members how they are. An error means that none answered.
func look(ctx context.Context, env *command.Env) (view, error) {
	m, err := env.Client.Members(ctx)
	if err != nil {
		return view{}, err
	}
	env.Client.Resolve(ctx)
	return view{Membership: m, etcd: env.Client.IsEtcd(ctx), own: command.AskMembers(ctx, m.Names(), func(ctx context.Context, member string) (client.Status, error) {
		return env.Client.Status(ctx, member)
	})}, nil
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

// reaches reports whether the leader is in contact with a member, or is that member. A leader that
// was elected just now has not contacted the members that follow it.
func (v view) reaches(i int) bool {
	m, own := v.Members[i], v.own[i].Value
	follows := v.Leader.Name != "" && own.Leader.Name == v.Leader.Name && own.Leader.Term == v.Leader.Term
	return v.FromLeader && (m.Reachable || m.Role == client.RoleLeader || m.NeverContacted && follows)
}
