package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/session"
)

// topology is what a majority depends on. Learners do not count.
type topology struct {
	voters []voter
	// linked reports whether messages pass between two voters in both directions; nil if they
	// pass between all.
	linked condition.Links
	// leader is the name of the leader, "" if none is known.
	leader string
}

type voter struct {
	name string
	up   bool
}

func (t topology) quorum() condition.Quorum {
	var up []string
	for _, v := range t.voters {
		if v.up {
			up = append(up, v.name)
		}
	}
	return condition.Quorum{Voters: len(t.voters), Reachable: len(t.linked.Together(up, len(t.voters), t.leader))}
}

// Change is something that happens to the members or to the network between them.
type Change func(*topology)

// Break stops some members, and changes which members reach each other.
func Break(stopped []string, linked condition.Links) Change {
	return func(t *topology) {
		t.linked = linked
		for i, v := range t.voters {
			t.voters[i].up = v.up && !slices.Contains(stopped, v.name)
		}
	}
}

// removal takes a member out of the cluster.
func removal(name string) Change {
	return func(t *topology) {
		t.voters = slices.DeleteFunc(t.voters, func(v voter) bool { return v.name == name })
	}
}

// apply makes a change. It reports whether the cluster loses its majority, and describes what is left;
// "" if nothing is known.
func (t *topology) apply(change Change) (loses bool, effect string) {
	if len(t.voters) == 0 {
		return false, ""
	}
	before := t.quorum()
	change(t)
	after := t.quorum()
	needed := "are"
	if after.Needed() == 1 {
		needed = "is"
	}
	effect = fmt.Sprintf("%d of %s would be reachable, %d %s needed. ",
		after.Reachable, words.Count(after.Voters, "voter"), after.Needed(), needed)
	if loses = before.Majority() && !after.Majority(); loses {
		effect = "The cluster loses its majority: " + effect
	}
	return loses, effect
}

// Confirm reports whether to go on with a change. It asks the person if the cluster would lose its
// majority.
func Confirm(ctx context.Context, env *command.Env, change Change) bool {
	hasAsked := false
	confirmed, _ := session.ConfirmCurrent(env, func() (string, error) {
		loses, effect := topologyOf(ctx, env).apply(change)
		if !loses && !hasAsked {
			return "", nil
		}
		hasAsked = true
		return effect + "Continue?", nil
	})
	return confirmed
}

// QuorumNow returns how many voters can work together now.
func QuorumNow(ctx context.Context, env *command.Env) condition.Quorum {
	return topologyOf(ctx, env).quorum()
}

// topologyWait bounds the look at the cluster. A cluster that does not answer can be changed, too.
const topologyWait = 500 * time.Millisecond

// topologyOf returns the voters, none if they are not known.
func topologyOf(ctx context.Context, env *command.Env) *topology {
	p := env.Playground
	if p == nil {
		return &topology{voters: askVoters(ctx, env)}
	}
	t := &topology{leader: p.Leader(), linked: condition.LinksOf(p)}
	for _, name := range p.Voters() {
		if !slices.Contains(p.Names(), name) { // another node has joined
			t.voters = askVoters(ctx, env)
			break
		}
		t.voters = append(t.voters, voter{name, runs(p, name)})
	}
	return t
}

func runs(p *playground.Cluster, name string) bool {
	n := p.Node(name)
	return n != nil && n.Err() == nil
}

// askVoters asks the cluster for its voters. It returns none if it is not known which of them are up.
func askVoters(ctx context.Context, env *command.Env) (voters []voter) {
	ctx, cancel := context.WithTimeout(ctx, topologyWait)
	defer cancel()
	p := env.Playground
	m, err := env.Client.Members(ctx)
	if err != nil || (!m.FromLeader && p == nil) { // without a leader only a playground knows which members run
		return nil
	}
	for _, member := range m.Members {
		up := member.Reachable || member.Role == client.RoleLeader
		if p != nil && slices.Contains(p.Names(), member.Name) {
			up = runs(p, member.Name)
		}
		if member.Voter {
			voters = append(voters, voter{member.Name, up})
		}
	}
	return voters
}
