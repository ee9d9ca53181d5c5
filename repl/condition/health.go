package condition

import (
	"context"
	"time"

	"kv/client"
	"kv/repl/command"
)

// glanceWait is how long Health waits for a glance before it also finds out whether the addresses are wrong.
const glanceWait = 100 * time.Millisecond

// Health is client.Health with the leader and the majority that the prompt would show. client.Health repeats what the
// leader says, and a leader counts on a dead follower for a second. The errors are those of client.Health.
func (l *Lookout) Health(ctx context.Context, env *command.Env) (client.Health, Condition, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var c Condition
	glanced := make(chan struct{})
	go func() {
		defer close(glanced)
		c, _ = l.Glance(ctx, env) // the condition says if no member answers
	}()
	select {
	case <-glanced:
		if c.Via.Role == client.RoleLeader && c.Via.Leader.Address != "" && !c.IsEtcd {
			// Behind port mapping, a leader does not answer at the address that it advertises.
			return c.health(client.Leader{Name: c.Via.Member, Address: env.Client.Addresses()[0]}), c, nil
		}
	case <-time.After(glanceWait):
	}
	h, err := env.Client.Health(ctx)
	if err != nil {
		return h, Condition{}, err
	}
	<-glanced
	if c.Outlook() == NoAnswer { // the connection has taken longer than a glance waits
		c, err = l.Glance(ctx, env)
	}
	return c.health(h.Leader), c, err
}

// health converts a condition. reached has the address at which this client has reached a leader.
func (c Condition) health(reached client.Leader) client.Health {
	h := client.Health{
		ClusterName: c.ClusterName, ClusterID: c.ClusterID, Voters: c.Voters, Reachable: c.Reachable,
		Quorum: c.Outlook() > NoLeader, Member: c.Via.Member, Role: c.Via.Role, Term: c.Via.Term, Etcd: c.IsEtcd,
	}
	if c.Leader == "" {
		return h
	}
	leader, _ := c.Member(c.Leader)
	h.Leader, h.Reachable = client.Leader{Name: c.Leader, Address: leader.Address, Term: c.Term}, c.WithLeader
	if reached.Name == c.Leader {
		h.Leader.Address = reached.Address
	}
	return h
}
