package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/print"
)

// Quorum is how many voters a cluster has, and how many of them can work together. It is zero if
// that is not known.
type Quorum struct {
	Voters    int `json:"voters"`
	Reachable int `json:"reachable"`
}

// Needed returns how many voters are a majority.
func (q Quorum) Needed() int { return q.Voters/2 + 1 }

// Majority reports whether the cluster can elect a leader and accept writes.
func (q Quorum) Majority() bool { return q.Reachable >= q.Needed() }

// Tolerated returns how many more voters may fail before the majority is lost.
func (q Quorum) Tolerated() int { return max(0, q.Reachable-q.Needed()) }

// String puts the numbers into words.
func (q Quorum) String() string { return q.words(are(q.Reachable)) }

func (q Quorum) words(verb string) string {
	return fmt.Sprintf("%d of %s %s reachable, %d %s needed", q.Reachable, print.Count(q.Voters, "voter"), verb, q.Needed(), are(q.Needed()))
}

func are(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// topology is what a majority depends on. Learners do not count.
type topology struct {
	voters []voter
	// linked reports whether messages pass between two voters in both directions; nil if they
	// pass between all.
	linked func(a, b string) bool
	// leader is the name of the leader, "" if none is known.
	leader string
}

type voter struct {
	name string
	up   bool
}

// quorum counts the voters that the leader reaches. If that is no majority, the leader will not stay, and it counts those
// that the best placed voter reaches.
func (t topology) quorum() Quorum {
	var up []string
	for _, v := range t.voters {
		if v.up {
			up = append(up, v.name)
		}
	}
	q := Quorum{Voters: len(t.voters), Reachable: len(reachedBy(t.leader, up, t.linked))}
	if !slices.Contains(up, t.leader) || !q.Majority() {
		q.Reachable = len(Connected(up, t.linked))
	}
	return q
}

// Connected returns those of the running members that can work together: the ones that the best connected
// member reaches. A leader needs no more than that. linked reports whether messages pass
// between two members in both directions; nil if they pass between all.
func Connected(running []string, linked func(a, b string) bool) []string {
	var best []string
	for _, leader := range running {
		reached := reachedBy(leader, running, linked)
		if len(reached) > len(best) {
			best = reached
		}
	}
	return best
}

// reachedBy returns a member and those of the running ones that are linked to it.
func reachedBy(member string, running []string, linked func(a, b string) bool) []string {
	return slices.DeleteFunc(slices.Clone(running), func(name string) bool {
		return name != member && linked != nil && !linked(member, name)
	})
}

// Change is something that happens to the members or to the network between them.
type Change func(*topology)

// Down stops a member: it is killed, paused, or its disk fails.
func Down(name string) Change {
	return func(t *topology) {
		for i := range t.voters {
			t.voters[i].up = t.voters[i].up && t.voters[i].name != name
		}
	}
}

// Relink changes which members reach each other, as a partition does.
func Relink(linked func(a, b string) bool) Change {
	return func(t *topology) { t.linked = linked }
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
	effect = after.words("would be") + ". "
	if loses = before.Majority() && !after.Majority(); loses {
		effect = "The cluster loses its majority: " + effect
	}
	return loses, effect
}

// Confirm reports whether to go on with a change. It asks the person if the cluster would lose its
// majority.
func Confirm(ctx context.Context, env *command.Env, change Change) bool {
	loses, effect := topologyOf(ctx, env).apply(change)
	return !loses || env.Confirm(effect+"Continue?")
}

// QuorumNow returns how many voters can work together now.
func QuorumNow(ctx context.Context, env *command.Env) Quorum { return topologyOf(ctx, env).quorum() }

// topologyWait bounds the look at the cluster. A cluster that does not answer can be changed, too.
const topologyWait = 500 * time.Millisecond

// topologyOf returns the voters, none if they are not known.
func topologyOf(ctx context.Context, env *command.Env) *topology {
	p := env.Playground
	if p == nil {
		return &topology{voters: askVoters(ctx, env)}
	}
	t := &topology{leader: p.Leader(), linked: func(a, b string) bool { return p.Network().Connected(a, b) }}
	for _, name := range votersOf(p) {
		if !slices.Contains(p.Names(), name) { // another node has joined
			t.voters = askVoters(ctx, env)
			break
		}
		t.voters = append(t.voters, voter{name, runs(p, name)})
	}
	return t
}

// votersOf returns the voters that the leader of a playground knows, or else a node that runs. It asks no node, since a
// paused leader would not answer.
func votersOf(p *playground.Cluster) []string {
	for _, name := range append([]string{p.Leader()}, p.Names()...) {
		if n := p.Node(name); n != nil && n.Err() == nil && len(n.Voters()) > 0 {
			return n.Voters()
		}
	}
	return nil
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
	if err != nil || !m.FromLeader && p == nil { // without a leader only a playground knows which members run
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
