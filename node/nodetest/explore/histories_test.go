package explore

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"kv/node"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// Raft assumes that no disk forgets what it has synced. An old copy of a disk breaks that, but does no harm until a
// leader lacks what the disk has forgotten. Until then all rules hold. Such a leader begins a second history, and so
// does `kv recover` if the other members return. Then the rules of this file replace those of Raft.

const (
	// meetingTime is how long two histories may both serve once they can reach each other: ten election timeouts.
	meetingTime = 10 * time.Second
	// commitStoredWithin is how long a member may take to store that an entry is committed.
	commitStoredWithin = 2 * time.Second
)

// position is that of a log entry.
type position struct{ term, index uint64 }

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.term, q.term), cmp.Compare(p.index, q.index))
}

// histories is what a run knows about forks. run.mu guards it.
type histories struct {
	hasOldDisk, forked bool
	highestTerm        uint64   // in any message so far
	forgottenTerm      uint64   // highestTerm when a disk was last rolled back
	forgottenEntry     position // the last entry that a rolled-back disk may have had
	doubtful           []string // the keys that only members of the second history have shown to clients
}

// memory is what a run knows about the part of a machine in the histories. run.mu guards it.
type memory struct {
	rolledBack bool
	givenUp    bool // by `kv recover`
	successor  bool // `kv recover` has made it a new cluster
	strayed    bool // it has led the second history, or a leader of that history has called it
	outvoted   bool // a member of the second history counts it among its voters, which includes that member itself
	guarded    bool // a guard has stopped it
	saved      bool // it was recovered after that, and is no concern of the clients

	lastEntry position             // the last one that it has sent or was sent
	promotion uint64               // the index of the first entry that it was sent and that names it as a voter
	asked     map[string]time.Time // when it last passed a client's request on to another machine
	committed map[string]time.Time // since when it has known that a key is committed
}

// noteRollBack is called when a machine has got an old disk. r.mu is held.
func (r *run) noteRollBack(m *machine) {
	r.hasOldDisk, r.forgottenTerm = true, r.highestTerm
	r.forgottenEntry = slices.MaxFunc([]position{r.forgottenEntry, m.lastEntry}, position.compare)
	m.rolledBack, m.committed = true, nil
	maps.DeleteFunc(r.facts, func(f fact, _ string) bool { return f.kind == twoVotes })
}

// noteDeposedLeaders finds the leaders that do not know of a later term yet. A disk that has forgotten that term may
// help them to commit.
func (r *run) noteDeposedLeaders() {
	for _, n := range r.running() {
		if term, leads := n.Leads(); leads {
			r.with(n.Name(), func(m *machine) {
				if term < r.forgottenTerm {
					r.stray(m)
				}
			})
		}
	}
}

// noteSuccessor is called when a machine was recovered, and the others will return.
func (r *run) noteSuccessor(name string, others []string) {
	for _, other := range others {
		r.with(other, func(m *machine) { m.givenUp = true })
	}
	r.with(name, func(m *machine) {
		m.successor = true
		r.stray(m)
	})
}

// stray records that a machine belongs to the second history. r.mu is held.
func (r *run) stray(m *machine) {
	if !m.strayed {
		r.story.tell("%s is in a second history", m.name)
	}
	r.forked, m.strayed = true, true
}

// noteCandidate sees every request for a vote.
func (r *run) noteCandidate(name string, req *kvv1.RequestVoteRequest) {
	r.with(name, func(m *machine) {
		r.highestTerm = max(r.highestTerm, req.GetTerm())
		if p := m.process; p != nil {
			p.candidateLog = position{req.GetLastLogTerm(), req.GetLastLogIndex()}
		}
	})
}

// noteLeader sees every leader. A new leader begins a second history if it may lack an entry that a disk has forgotten,
// or if a disk may have forgotten a vote in its term.
func (r *run) noteLeader(name string, term uint64) {
	r.with(name, func(m *machine) {
		r.highestTerm = max(r.highestTerm, term)
		p := m.process
		if p == nil || term <= p.ledTerm {
			return
		}
		p.ledTerm = term
		askedNobody := p.candidateLog == position{}
		if r.hasOldDisk && (askedNobody || p.candidateLog.compare(r.forgottenEntry) < 0 || term <= r.forgottenTerm) {
			r.stray(m)
		}
	})
}

// noteAppend sees every append and heartbeat that is sent.
func (r *run) noteAppend(from, to string, req *kvv1.AppendEntriesRequest) {
	r.noteLeader(from, req.GetTerm())
	r.noteVotersOf(from)
	r.mu.Lock()
	defer r.mu.Unlock()
	leader, follower := r.machines[from], r.machines[to]
	if leader == nil || follower == nil {
		return
	}
	for _, e := range req.GetEntries() {
		for _, m := range []*machine{leader, follower} {
			m.lastEntry = slices.MaxFunc([]position{m.lastEntry, {e.GetTerm(), e.GetIndex()}}, position.compare)
		}
		if follower.promotion == 0 && slices.Contains(votersIn(e), to) {
			follower.promotion = e.GetIndex()
		}
	}
	if leader.strayed {
		r.stray(follower)
	}
}

// noteForwarded is called when a member passes a write on to its leader, or asks its leader for the index of a read.
func (r *run) noteForwarded(from, to string) {
	r.with(from, func(m *machine) {
		if m.asked == nil {
			m.asked = make(map[string]time.Time)
		}
		m.asked[to] = time.Now()
	})
}

// speaksForSecond reports whether a machine's answer to a write may come from the second history. For example, n1
// returns with an old disk and elects itself before n2 has noticed that its leader was away. r.mu is held.
func (r *run) speaksForSecond(m *machine, began time.Time) bool {
	for leader, at := range m.asked {
		if other := r.machines[leader]; other != nil && other.strayed && !at.Before(began) {
			return true
		}
	}
	return m.strayed
}

// noteVotersOf records whom a machine counts among its voters, if it is in the second history. Such a voter may hold
// the last copy of a write, even if it has only compared logs with the second history.
func (r *run) noteVotersOf(name string) {
	n := r.node(name)
	if n == nil || !r.is(name, func(m *machine) bool { return m.strayed && !m.successor }) {
		return
	}
	for _, voter := range n.Voters() {
		r.with(voter, func(m *machine) { m.outvoted = true })
	}
}

// noteStop is called when a process has stopped by itself. It reports whether the process took itself for a voter.
func (r *run) noteStop(name string, p *process) (wasVoter bool) {
	for _, other := range r.names() {
		r.noteVotersOf(other)
	}
	var n *node.Node
	r.with(name, func(*machine) { n = p.node })
	var voters []string
	if n != nil {
		voters = n.Voters()
	}
	wasVoter = slices.Contains(voters, name)
	// A learner is left behind if the voters that it knows have gone on without it, even if they never call it.
	stayed := except(voters, r.namesOf(func(m *machine) bool { return m.strayed && !m.successor })...)
	isLeftBehind := !wasVoter && 2*len(stayed) < len(voters)
	// So is a new voter that does not know that its promotion is committed, if most of its voters have gone on from old
	// disks. They may have forgotten that promotion.
	isUnsure := wasVoter && r.is(name, func(m *machine) bool { return p.applied < m.promotion })
	others := except(voters, r.namesOf(func(m *machine) bool { return m.strayed && m.rolledBack })...)
	isOutvoted := isUnsure && 2*len(others) < len(voters)
	r.with(name, func(m *machine) {
		if m.outvoted = m.outvoted || isOutvoted; m.outvoted || isLeftBehind {
			r.stray(m)
		}
	})
	return wasVoter
}

// noteCommitted records the keys of a machine's answer to a linearizable read. r.mu is held.
func (m *machine) noteCommitted(keys []string) {
	if m.committed == nil {
		m.committed = make(map[string]time.Time)
	}
	for _, key := range keys {
		if _, known := m.committed[key]; !known {
			m.committed[key] = time.Now()
		}
	}
}

// noteCrash forgets what a machine may not have stored when its process ends without a shutdown. r.mu is held.
func (m *machine) noteCrash() {
	maps.DeleteFunc(m.committed, func(_ string, since time.Time) bool { return time.Since(since) < commitStoredWithin })
}

// mayBeGuarded reports whether a guard may stop a machine with an error. A voter with its own disk is healthy, unless
// the second history has counted it among its voters or has removed it. So is the member that an operator has chosen
// for `kv recover`.
func (m *machine) mayBeGuarded(err error, wasVoter bool) bool {
	isInSecond := m.outvoted || (m.strayed && (!wasVoter || m.dismissed))
	return errors.Is(err, consensus.ErrDiverged) && (m.rolledBack || m.givenUp || isInSecond) && !m.successor
}

// namesOf returns the names of the machines that meet a condition.
func (r *run) namesOf(cond func(*machine) bool) []string {
	return slices.DeleteFunc(r.names(), func(name string) bool { return !r.is(name, cond) })
}

// hasPast reports whether an old disk or a member that was given up has returned.
func (r *run) hasPast() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasOldDisk || r.forked
}

// checkHistories ends a run in which the past has returned. It is called when all machines can reach each other.
func (r *run) checkHistories() {
	r.await(meetingTime, func() bool { return false })
	served := r.checkOneServes()
	r.checkKept(served)

	// The operator switches off what is not part of the cluster that goes on, and that cluster must be whole.
	successors := r.namesOf(func(m *machine) bool { return m.successor })
	off := r.namesOf(func(m *machine) bool { return m.givenUp || m.guarded || (m.strayed && len(successors) == 0) })
	r.lose(off...)
	r.mu.Lock()
	r.acknowledged = except(r.acknowledged, r.doubtful...)
	r.era++
	r.mu.Unlock()
	if len(successors) > 0 {
		r.forgetCluster(served[successors[0]])
	}
	if !r.hasMajority(r.namesOf(func(m *machine) bool { return m.rolledBack })...) {
		return
	}
	for _, name := range off {
		r.repeat(func() bool { return r.remove(name) })
	}
	r.checkEnd()
}

// checkOneServes writes through each leader, and looks for that write at the members that know the leader or that the
// leader knows. It returns the keys of each leader that serves.
func (r *run) checkOneServes() (served map[string][]string) {
	served = make(map[string][]string)
	for _, leader := range r.running() {
		if _, leads := leader.Leads(); !leads || !r.put(leader.Name()) {
			continue
		}
		keys, err := r.list(leader.Name(), requestTime, kvv1.Consistency_CONSISTENCY_LINEARIZABLE)
		if err != nil {
			continue
		}
		served[leader.Name()] = keys
		for _, other := range r.running() {
			if !slices.Contains(leader.Voters(), other.Name()) && !slices.Contains(other.Voters(), leader.Name()) {
				continue
			}
			answer, err := r.list(other.Name(), requestTime, kvv1.Consistency_CONSISTENCY_LINEARIZABLE)
			missing, rule := except(keys, answer...), staleRead
			if _, leads := other.Leads(); leads {
				rule = twoServe
			}
			agrees := err != nil || len(missing) == 0
			r.expect(agrees, rule, "%s lacks %s, which %s has", other.Name(), missing, leader.Name())
		}
	}
	return served
}

// checkKept checks the keys that no cluster serves any more. If a member knew that such a key was committed, some
// member must still have the key and must not serve. If a guard has stopped it, `kv recover` must save the key.
func (r *run) checkKept(served map[string][]string) {
	kept := slices.Concat(slices.Collect(maps.Values(served))...)
	for _, name := range r.namesOf(func(m *machine) bool { return m.guarded && !m.lost }) {
		kept = append(kept, r.save(name)...)
	}
	for _, n := range r.running() {
		if n.Ready(r.ctx) != nil {
			keys, _ := r.keys(n.Name()) // an error shows as lost keys
			kept = append(kept, keys...)
		}
	}
	for _, name := range r.namesOf(func(m *machine) bool { return !m.lost && !m.dismissed && !m.badDisk }) {
		var lost []string
		r.with(name, func(m *machine) {
			// A process that has no leader may not have applied its log since it started.
			if m.guarded || len(served) > 0 {
				lost = except(slices.Sorted(maps.Keys(m.committed)), kept...)
			}
		})
		isWaiting := r.node(name) != nil && r.node(name).Ready(r.ctx) != nil
		r.expect(len(lost) == 0 || isWaiting, erased, "%s knew that %s are committed", name, lost)
	}
}

// save recovers a member that a guard has stopped, while the others run, and returns its keys.
func (r *run) save(name string) []string {
	var hasKeys bool
	r.with(name, func(m *machine) { hasKeys, m.saved = len(m.committed) > 0, true })
	if !hasKeys {
		return nil
	}
	if err := r.recover(name); !r.expect(err == nil, erased, "%s cannot be recovered: %v", name, err) {
		return nil
	}
	heal := r.block(name, bothWays) // while its old cluster calls, it takes itself for a mistake and serves no keys
	r.with(name, func(m *machine) { m.guarded = false })
	var keys []string
	r.await(patience, func() bool {
		var err error
		keys, err = r.list(name, requestTime, kvv1.Consistency_CONSISTENCY_LINEARIZABLE)
		return err == nil
	})
	heal()
	time.Sleep(outage) // it must not stop the others
	r.with(name, func(m *machine) { m.guarded = true })
	r.halt(sigkill, name)()
	return keys
}
