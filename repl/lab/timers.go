package lab

import (
	"cmp"
	"context"
	"slices"
	"time"

	"kv/node/playground"
	"kv/node/playground/faultnet"
	"kv/repl/condition"
)

const (
	// quietTime is how long the nodes get to act on the last message before an election timer expires.
	quietTime = time.Second
	// electWait bounds the wait for a node to start an election.
	electWait = 10 * time.Second
)

// note remembers what NextTimeout needs of a message that was sent or has ended.
func (m *Motion) note(message faultnet.Message) {
	isNews := !message.Ended.IsZero() && message.State != faultnet.GivenUp && !m.WasRoutine(message.ID)
	m.mu.Lock()
	defer m.mu.Unlock()
	if isNews {
		m.lastNews = message.Ended
	}
	if !message.Response && (message.Kind == faultnet.PreVote || message.Kind == faultnet.Vote) {
		m.campaigns[message.From] = message.Sent
	}
}

// NextTimeout returns the node whose election timer expires once no message waits. It returns "" if there is none, or
// if the nodes may still be acting on the last message.
func (m *Motion) NextTimeout() string {
	m.mu.Lock()
	cluster, quiet := m.cluster, time.Since(m.lastNews) >= quietTime
	m.mu.Unlock()
	if cluster == nil || !quiet {
		return ""
	}
	return m.NextCandidate(cluster)
}

// NextCandidate returns the node that should start the next election, "" for none. The timers stand still while
// messages are held, so the nodes that could elect a leader take turns. As in real time, the longest log goes first.
func (m *Motion) NextCandidate(cluster *playground.Cluster) string {
	names, lastIndex := candidates(cluster), make(map[string]uint64)
	if len(names) == 0 {
		return ""
	}
	for _, name := range names {
		lastIndex[name] = cluster.LastIndex(name)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.MinFunc(names, func(a, b string) int {
		return cmp.Or(m.campaigns[a].Compare(m.campaigns[b]), cmp.Compare(lastIndex[b], lastIndex[a]))
	})
}

// Campaign makes a node start an election. The node has then had its turn even if it fails, as with a broken disk.
func (m *Motion) Campaign(ctx context.Context, cluster *playground.Cluster, name string) error {
	m.mu.Lock()
	if m.campaigns == nil { // messages are held without slow motion
		m.campaigns = make(map[string]time.Time)
	}
	m.campaigns[name] = time.Now()
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, electWait)
	defer cancel()
	return cluster.Campaign(ctx, name)
}

// HeardBy returns the leader whose heartbeats reach a voter although messages are held, so that the voter's timer
// cannot run out. It returns "" if there is none, or if a fault may keep the heartbeats away.
func (m *Motion) HeardBy(cluster *playground.Cluster, voter string) string {
	leader, n := cluster.Leader(), cluster.Node(voter)
	faults := condition.FaultsOf(cluster)
	if n == nil || !faults.Held || leader == voter || !slices.Contains(n.Voters(), voter) {
		return ""
	}
	_, slow := m.Pace()
	hinders := func(l faultnet.LinkState) bool {
		return l.From == leader && l.To == voter && ((l.Held && !slow) || l.Delay > 0 || l.Loss > 0 || l.Rate > 0)
	}
	isHindered := faults.SlowDisks[leader] > 0 || slices.ContainsFunc(cluster.Network().Links(), hinders)
	if isHindered || hasLostLeader(cluster, voter) {
		return ""
	}
	return leader
}

// candidates returns the voters that have lost the leader, and reach a majority that has lost it, too. The others would
// ask for votes forever.
func candidates(cluster *playground.Cluster) []string {
	lost := slices.DeleteFunc(cluster.Names(), func(name string) bool { return !hasLostLeader(cluster, name) })
	var names []string
	for _, name := range lost {
		n := cluster.Node(name)
		if n == nil {
			continue
		}
		voters := n.Voters()
		hasLeader := func(voter string) bool { return !slices.Contains(lost, voter) }
		willing := slices.DeleteFunc(slices.Clone(voters), hasLeader)
		votes := condition.LinksOf(cluster).ReachedBy(name, willing)
		if slices.Contains(voters, name) && (condition.Quorum{Voters: len(voters), Reachable: len(votes)}).Majority() {
			names = append(names, name)
		}
	}
	return names
}

// hasLostLeader reports whether a node runs, and no leader of its term or a later one reaches it.
func hasLostLeader(cluster *playground.Cluster, name string) bool {
	n := cluster.Node(name)
	if n == nil {
		return false
	}
	own, _ := n.Leads()
	links := cluster.Network().Links()
	return !slices.ContainsFunc(cluster.Names(), func(other string) bool {
		leader := cluster.Node(other)
		if leader == nil {
			return false
		}
		term, leads := leader.Leads()
		return leads && term >= own && !isCut(links, other, name)
	})
}
