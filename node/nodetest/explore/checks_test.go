package explore

import (
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/internal/dial"
	"kv/node"
	kvv1 "kv/proto/kv/v1"
)

// violation is a rule that a run has broken. No rule knows a particular procedure or fault.
type violation string

const (
	twoVotes        violation = "a member votes twice in a term"
	twoLeaders      violation = "a term has two leaders"
	logsDiffer      violation = "two entries have the same index and term"
	statesDiffer    violation = "two states have the same applied index"
	stateGoesBack   violation = "the applied index of a process falls"
	lostWrite       violation = "an acknowledged write is lost"
	staleRead       violation = "a linearizable read returns an old state"
	missedEvent     violation = "a watch misses an event"
	repeatedEvent   violation = "a watch gets an event twice, out of order or unasked"
	earlyExpiry     violation = "a lease ends before its time to live is over"
	tokensGoBack    violation = "a write under a lock succeeds after one with a higher token"
	lockIsStuck     violation = "nobody holds the lock, and nobody gets it"
	erased          violation = "the last copy of a committed write is gone, or its member does not say that it has it"
	stopsByItself   violation = "a node stops although it was not removed and its disk works"
	removalIsFalse  violation = "a removal has succeeded, but the member is still needed"
	learnerVotes    violation = "a permanent learner is a voter, although nobody has promoted it"
	outsiderIsHeard violation = "a member that is known to be removed gets an answer"
	twoClusters     violation = "a member is recovered while another one runs"
	twoServe        violation = "two clusters serve"
	partRestored    violation = "a cluster serves a part of a backup"
	formerSelf      violation = "a member has the server ID that it had with another disk"
	noWrite         violation = "a majority runs, but no write commits"
	unsettled       violation = "the members do not settle"
	incomplete      violation = "the procedure cannot be completed"
	falseStory      violation = "events, why or timeline tell what has not happened"
)

// patience is how long a cluster has for a write, or to settle, once the faults have ended: 30 election timeouts.
const patience = 30 * time.Second

// fact is something that has one value for all time, such as the leader of a term.
type fact struct {
	kind        violation // of a second value
	cluster     string
	member      string
	term, index uint64
}

// violated records a violation, the first one of each kind. r.mu is held.
func (r *run) violated(v violation, format string, args ...any) {
	if r.violations[v] == "" {
		r.violations[v] = fmt.Sprintf(format, args...)
		r.story.tell("VIOLATION: %s: %s", v, r.violations[v])
	}
}

// expect records a violation unless ok, with the state of the nodes. It returns ok.
func (r *run) expect(ok bool, v violation, format string, args ...any) bool {
	if !ok {
		state := r.describe()
		r.mu.Lock()
		defer r.mu.Unlock()
		r.violated(v, "%s; %s", fmt.Sprintf(format, args...), state)
	}
	return ok
}

// note compares the value of a fact with the first one.
func (r *run) note(f fact, value string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.forked || (r.hasOldDisk && f.kind == formerSelf) { // see histories_test.go
		return
	}
	if first, known := r.facts[f]; !known {
		r.facts[f] = value
	} else if first != value {
		r.violated(f.kind, "%.24s and %.24s at %s term %d, index %d", first, value, f.member, f.term, f.index)
	}
}

// checkVote sees every vote that arrives.
func (r *run) checkVote(cluster, voter string, req *kvv1.RequestVoteRequest) {
	r.note(fact{kind: twoVotes, cluster: cluster, member: voter, term: req.GetTerm()}, string(req.GetCaller().GetId()))
}

// checkAppend sees every append and heartbeat that is sent.
func (r *run) checkAppend(cluster string, req *kvv1.AppendEntriesRequest) {
	leader, _, _ := strings.Cut(string(req.GetCaller().GetId()), "@")
	r.note(fact{kind: twoLeaders, cluster: cluster, term: req.GetTerm()}, leader)
	r.mu.Lock()
	r.lastLeader = leader
	r.mu.Unlock()
	for _, e := range req.GetEntries() {
		content := fmt.Sprintf("%x (%d bytes)", crc32.ChecksumIEEE(e.GetData()), len(e.GetData()))
		r.note(fact{kind: logsDiffer, cluster: cluster, term: e.GetTerm(), index: e.GetIndex()}, content)
	}
}

// checkServes sees the cluster of each acknowledged write, and of each `kv init` that succeeds.
func (r *run) checkServes(cluster string) {
	if r.peers != nil && cluster != "" {
		r.note(fact{kind: twoServe}, cluster)
	}
}

// checkState sees the state of a node after each of its syncs, and at the end.
func (r *run) checkState(name string) {
	var (
		p      *process
		n      *node.Node
		before uint64
		disk   string
	)
	r.with(name, func(m *machine) {
		if p = m.process; p != nil && p.ctx.Err() == nil {
			n, before, disk = p.node, p.applied, filepath.Base(filepath.Dir(m.dir))
		}
	})
	if n == nil {
		return
	}
	cluster, _ := n.Cluster()
	if r.peers != nil && cluster != "" { // Raft counts votes and confirmations by that ID
		r.note(fact{kind: formerSelf, member: name + "@" + n.Stats().Status.GetSelf().GetIncarnation()}, disk)
	}
	if term, leads := n.Leads(); leads { // it may reach nobody
		r.noteLeader(name, term)
		r.note(fact{kind: twoLeaders, cluster: cluster, term: term}, name)
	}
	if slices.Contains(n.Voters(), name) && r.is(name, func(m *machine) bool { return m.neverVotes }) {
		r.expect(r.hasPast(), learnerVotes, "%s votes", name)
	}
	hash, applied := n.Hash()
	if applied > 0 {
		r.note(fact{kind: statesDiffer, cluster: cluster, index: applied}, hash)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.applied = max(p.applied, applied); applied < before {
		r.violated(stateGoesBack, "%s from %d to %d", name, before, applied)
	}
}

// checkRemoved is called when the removal or the demotion of a member has succeeded. Its operator may now switch the
// machine off.
func (r *run) checkRemoved(name string) {
	leader := r.node(r.leader())
	isGone := leader == nil || !slices.Contains(leader.Voters(), name)
	r.expect(isGone || r.hasPast(), removalIsFalse, "%s still votes", name)
}

// hasMajority reports whether, without some machines and the lost ones, a majority is left in the configuration of every
// node that runs. A node that has stopped by itself counts as left.
func (r *run) hasMajority(without ...string) bool {
	missing := slices.Clone(without)
	for _, name := range r.names() {
		if r.is(name, func(m *machine) bool { return m.lost || slices.Contains(r.replaced, name) }) {
			missing = append(missing, name)
		}
	}
	known := false
	for _, n := range r.running() {
		voters := n.Voters()
		if len(voters) > 0 && len(except(voters, missing...)) <= len(voters)/2 {
			return false
		}
		known = known || slices.Contains(voters, n.Name())
	}
	return known
}

// difference returns how the machines that may run differ from the leader's members, or from each other; "" if they do not.
func (r *run) difference() string {
	leader, members := r.node(r.leader()), r.members()
	if leader == nil || members == nil {
		return "there is no leader"
	}
	if leader.Members() != len(members) {
		return "the member table and the Raft configuration differ"
	}
	_, applied := leader.Hash()
	for _, name := range r.names() {
		i := slices.IndexFunc(members, func(s *kvv1.MemberStatus) bool { return s.GetMember().GetName() == name })
		n := r.node(name)
		switch {
		case r.is(name, func(m *machine) bool { return m.lost || m.holds > 0 || m.removed && i < 0 }):
		case n == nil:
			return name + " does not run"
		case i < 0 && r.excused(name):
		case i < 0:
			return name + " runs, but is not a member"
		case members[i].GetVoter() == members[i].GetMember().GetStaysLearner():
			return name + " lacks the role that the member table gives it"
		case members[i].GetMember().GetKvAddress() != n.KVAddress() || members[i].GetMember().GetRaftAddress() != n.RaftAddress():
			return name + " is listed with another address"
		default:
			if _, own := n.Hash(); own < applied {
				return name + " does not catch up"
			}
		}
	}
	return ""
}

// excused reports whether a node that is not a member cannot know that. Its token is void if it was removed before it
// had the answer to its request to join.
func (r *run) excused(name string) bool {
	return r.is(name, func(m *machine) bool {
		if m.process == nil || m.process.node == nil || !m.dismissed {
			return false
		}
		id, _ := m.process.node.Cluster()
		return id == ""
	})
}

// settles reports whether all machines that may run become members in their roles, with the leader's state.
func (r *run) settles(within time.Duration) bool {
	return r.await(within, func() bool { return r.difference() == "" })
}

// checkEnd checks a cluster with a majority, after the faults have ended.
func (r *run) checkEnd() bool {
	if !r.expect(r.writes(patience), noWrite, "all faults have ended") {
		return false
	}
	r.mu.Lock()
	acknowledged := slices.Clone(r.acknowledged)
	r.mu.Unlock()
	for _, name := range r.names() {
		r.retell(name)
	}
	if !r.settles(patience) {
		return r.expect(false, unsettled, "%s", r.difference())
	}
	for _, s := range r.members() {
		if name := s.GetMember().GetName(); r.node(name) != nil {
			r.checkState(name)
			if r.restores() {
				r.checkRestored(name)
			}
			keys, err := r.keys(name)
			lost := except(acknowledged, keys...)
			r.expect(len(lost) == 0, lostWrite, "%s lacks %s (%v)", name, lost, err)
		}
	}
	if r.hasWatchers {
		cluster := r.clusterOf(r.leader())
		r.checkDeadlines(cluster)
		r.checkWatchesGoOn(cluster)
		r.checkLockIsFree()
	}
	return true
}

// checkStory checks the events of all nodes and, if the cluster has settled, what the shell makes of them.
func (r *run) checkStory() {
	lies := r.witness.checkEvents()
	r.setDNS(dns{})
	if leader := r.node(r.leader()); leader != nil && r.difference() == "" {
		network := struct {
			grpc.EmptyDialOption
			dial.Network
		}{Network: operatorLink{r.network.Host(operatorIP), r}}
		options := []client.Option{client.WithDialOptions(network, skewClocks())}
		if file := leader.CredentialsFile(); file != "" {
			options = append(options, client.WithCredentials(file))
		}
		c := must(client.Dial([]string{leader.KVAddress()}, options...))
		defer c.Close()
		s := newShell(c, r.witness)
		defer s.Close()
		lies = slices.Concat(lies, s.checkAll(r.ctx), s.checkLeader(r.ctx, leader))
	}
	r.expect(len(lies) == 0, falseStory, "%s", strings.Join(lies, "\n"))
}

// describe returns the state of all nodes that run.
func (r *run) describe() string {
	var all []string
	for _, n := range r.running() {
		s := n.Stats().Status
		all = append(all, fmt.Sprintf("%s is %s in term %d, has applied %d of %d, and knows the voters %s",
			n.Name(), s.GetRole(), s.GetHeader().GetTerm(), s.GetHeader().GetAppliedIndex(), s.GetLastLogIndex(), n.Voters()))
	}
	return strings.Join(all, "; ")
}
