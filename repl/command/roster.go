package command

import (
	"context"
	"flag"
	"slices"
	"time"

	"kv/client"
	"kv/internal/dial"
	"kv/internal/words"
	"kv/node/playground"
	"kv/proto/kverr"
)

// This file finds the member that a word stands for. Each command that takes a MEMBER or a NODE uses it, so a
// word that works in one command works in the others.

// The words that stand for a member by its role.
const (
	LeaderWord   = "leader"
	FollowerWord = "follower"
)

// MemberHelp says which words Find takes, for the manual page of a command.
const MemberHelp = "a name, an address, a port, `leader` or `follower`"

// Roster is where Find looks: first among the nodes of the playground, and then among the members that the client
// reaches. Each of the two may be nil.
type Roster struct {
	Playground *playground.Cluster
	Client     *client.Client
	// AwaitsElection is that of Env.
	AwaitsElection bool
}

// Find returns the words with the names of members in the place of roles, addresses and ports. A name always wins, even
// if a member is called "leader" or "8081". Each `follower` is another one, which runs and is not named otherwise.
//
// A word that stands for no member stays as it is, and the command reports that. But if a node outside the cluster
// answers at an address or a port, Find returns its HOST:PORT. For ordinary names, Find sends no request.
func (c Roster) Find(ctx context.Context, given ...string) ([]string, error) {
	names := slices.Clone(given)
	for i, word := range given {
		names[i] = c.withoutCourseName(word)
	}
	// Followers come last, because they must differ from the members that the other words stand for.
	for _, followers := range []bool{false, true} {
		for i, word := range given {
			if (word == FollowerWord) != followers || isMemberName(word) {
				continue
			}
			name, err := c.find(ctx, word, names)
			if err != nil {
				return nil, err
			}
			names[i] = name
		}
	}
	return names, nil
}

// isMemberName reports whether a word can only be a name: it is no role, and does not look like an address or a port.
func isMemberName(word string) bool {
	_, isEndpoint := endpointOf(word)
	return !isEndpoint && !IsRole(word)
}

// IsRole reports whether a word stands for a role, unless a member has that name.
func IsRole(word string) bool { return word == LeaderWord || word == FollowerWord }

// find returns the name for one word. taken are the members that `follower` must not stand for.
func (c Roster) find(ctx context.Context, word string, taken []string) (name string, err error) {
	if c.Playground != nil {
		name, err = c.findNode(word, taken)
	}
	if name == "" && c.Client != nil { // a node of another process may have joined a playground
		name, err = c.findMember(ctx, word, taken)
	}
	if name == "" {
		return word, err
	}
	return name, nil
}

// findNode looks among the nodes of the playground, and sends no request. The name is "" if no node fits.
func (c Roster) findNode(word string, taken []string) (string, error) {
	var all []client.Member
	for _, n := range c.Playground.Nodes() {
		running := c.Playground.Node(n.Name)
		if running != nil && slices.Contains(running.Voters(), word) { // a node of another process may have any name
			return word, nil
		}
		all = append(all, client.Member{Name: n.Name, KVAddress: n.KVAddress, RaftAddress: n.RaftAddress})
	}
	if p, isEndpoint := endpointOf(word); isEndpoint {
		return only(word, p.among(all))
	}
	leader := c.playgroundLeader()
	if leader == "" {
		return "", kverr.Advise(kverr.ErrNoLeader.Withf("there is no leader now"), "Name a node; `nodes` lists them.")
	}
	if word == LeaderWord {
		return leader, nil
	}
	for _, n := range c.Playground.Nodes() {
		if n.Name != leader && n.State == playground.Running && !slices.Contains(taken, n.Name) {
			return n.Name, nil
		}
	}
	return "", kverr.Advise(kverr.ErrMemberNotFound.Withf("no further follower is running"), "`nodes` lists the nodes.")
}

// electionWait is how long a Roster with AwaitsElection waits for the leader of a playground.
const electionWait = 10 * time.Second

// playgroundLeader returns the name of the leader, "" if there is none.
func (c Roster) playgroundLeader() string {
	end := time.Now().Add(electionWait)
	for {
		leader := c.Playground.Leader()
		if leader != "" || !c.AwaitsElection || time.Now().After(end) {
			return leader
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// findMember asks the cluster. The name is "" if no member fits.
func (c Roster) findMember(ctx context.Context, word string, taken []string) (string, error) {
	m, err := c.Client.Members(ctx)
	if slices.Contains(m.Names(), word) {
		return word, nil
	}
	if p, isEndpoint := endpointOf(word); isEndpoint {
		name, failed := c.memberAt(ctx, word, p, m)
		if name == "" && failed == nil {
			return "", err
		}
		return name, failed
	}
	if err != nil {
		return "", err
	}
	leader := m.Leader
	if !m.FromLeader || leader.Name == "" {
		leader, err = c.Client.Leader(ctx) // it waits for an election
	}
	if err != nil || word == LeaderWord {
		return leader.Name, err
	}
	return c.follower(ctx, m, append(slices.Clone(taken), leader.Name))
}

// memberAt returns the member at an endpoint, "" if there is none. m is empty if the cluster has not answered.
func (c Roster) memberAt(ctx context.Context, word string, p endpoint, m client.Membership) (string, error) {
	var all []client.Member
	for _, one := range m.Members {
		all = append(all, one.Member)
	}
	found := p.among(all)
	if len(found) == 1 || p.port == "" {
		return only(word, found)
	}
	// Behind a port mapping, a member answers at another address than the one that the cluster knows.
	s, err := c.status(ctx, p.address)
	switch {
	case err != nil:
		return only(word, found)
	case s.ClusterID == m.ClusterID && slices.Contains(m.Names(), s.Self.Name):
		return s.Self.Name, nil
	}
	return p.address, nil
}

// only returns the one name that was found for a word, "" for none. Several names are an error.
func only(word string, found []string) (string, error) {
	switch len(found) {
	case 0:
		return "", nil
	case 1:
		return found[0], nil
	}
	err := kverr.ErrMemberNotFound.Withf("%s fits several members: %s", word, words.List(found))
	return "", kverr.Advise(err, "Name one of them.")
}

// follower returns the first voter that is not taken, and that answers as a follower. The leader's view is not enough:
// it is up to a second old, and the leader of an etcd does not say which members it reaches.
func (c Roster) follower(ctx context.Context, m client.Membership, taken []string) (string, error) {
	for _, one := range m.Members {
		lost := m.FromLeader && !one.Reachable && !one.NeverContacted
		if !one.Voter || lost || slices.Contains(taken, one.Name) {
			continue
		}
		s, err := c.status(ctx, one.Name)
		if err == nil && s.Role == client.RoleFollower {
			return one.Name, nil
		}
	}
	if ctx.Err() != nil {
		return "", kverr.From(ctx.Err()).WithOutcome(kverr.NotDone)
	}
	return "", kverr.ErrMemberNotFound.Withf("no follower answers")
}

// statusWait is the longest that Find waits for one node, which may be frozen.
const statusWait = time.Second

func (c Roster) status(ctx context.Context, node string) (client.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	return c.Client.Status(ctx, node)
}

// findMember lets the flag -at, and a first argument of the type MEMBER, be any word that a Roster finds. Run
// then gets a name or a client address. A command that writes finds its argument itself, because it may refuse a word.
func (c *Command) findMember(f *flag.FlagSet, call *Call) {
	params, at := c.signature(), f.Lookup("at")
	switch {
	case at != nil && takesMemberValue(at) && needsFinding(at.Value.String()):
		call.Run = withMember(call.Run, at.Value.String(), func(name string, _ []string) error {
			return at.Value.Set(name)
		})
	case len(call.Args) > 0 && params[0].Name == Member && !c.Writes && needsFinding(call.Args[0]):
		call.Run = withMember(call.Run, call.Args[0], func(name string, args []string) error {
			args[0] = name
			return nil
		})
	}
}

func takesMemberValue(f *flag.Flag) bool { return f.Usage == Hidden || accepted(f) == Member }

// needsFinding reports whether the client may not know a word. It knows names, and asks whoever answers at HOST:PORT.
func needsFinding(word string) bool {
	return NodeOf(word) != word || (!isMemberName(word) && dial.Address(word) != word)
}

// withMember returns a function that finds the member for a word, hands its name to set, and then calls run.
func withMember(run Run, word string, set func(name string, args []string) error) Run {
	return func(ctx context.Context, env *Env, args []string) (any, error) {
		cluster := Roster{Playground: env.Playground, Client: env.Client, AwaitsElection: env.AwaitsElection}
		names, err := cluster.Find(ctx, word)
		if err != nil {
			return nil, err
		}
		args = slices.Clone(args)
		err = set(names[0], args)
		if err != nil {
			return nil, err
		}
		return run(ctx, env, args)
	}
}
