// Package condition says what condition a cluster is in: who leads, who is down, stalled or slow, and whether a
// majority can work. The prompt, its news, the waiting line, errors, `health`, `why` and the page all get their answer
// from Assess, so they cannot disagree.
//
// Assess is a pure function of Facts. A Lookout collects the facts, words.go puts a Condition into sentences, and
// advice.go says what to do.
package condition

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"kv/client"
	"kv/internal/dial"
	"kv/node/playground"
	"kv/repl/command"
)

// SlowSync is the time from which a disk operation is slow. Members use the same limit for Status.SlowSync.
const SlowSync = 500 * time.Millisecond

// hungSync is the time of a sync from which a leader with the default timeouts sends nothing. It then loses contact
// with its followers, although no link is cut.
const hungSync = 5 * time.Second

// failureMemory is how long a member with the default timeouts reports that it could not connect to another one.
const failureMemory = 5 * time.Second

// Facts are what is known about a cluster at one moment.
type Facts struct {
	// Membership comes from the leader or, without one, from any member.
	client.Membership
	// Own has for each of the Members what it says about itself, or why it did not answer.
	Own []command.Answer[client.Status]
	// Lone is the status of a node that knows no members, as before it has joined. It is nil if there are Members.
	Lone *client.Status
	// LoneErr is why there are neither Members nor a Lone status.
	LoneErr error
	// Unconfirmed are the members that do not answer this client, and from which the leader has not heard since then
	// either, although it still counts them as reachable. They have probably died a moment ago.
	Unconfirmed []string
	// Ended are the members whose node has stopped since its last answer, which the leader may not have noticed.
	Ended []string
	// Before is the condition at the last look, or nil if there was none.
	Before *Condition
	// Etcd is set for an etcd, whose leader does not say which members it reaches.
	Etcd bool
	// Faults are those of a playground in this process. They are zero elsewhere.
	Faults Faults
	// HasRemote: the shell passes the commands of a playground on to another process.
	HasRemote bool
}

// Condition is the state of a cluster, as far as it is known.
type Condition struct {
	ClusterName, ClusterID string
	// Leader is "" if no leader is known.
	Leader string
	// Term is that of the Leader or, without one, the highest term of a member that answers.
	Term uint64
	// LastEntry is the highest index in the log of a member that answers.
	LastEntry uint64
	// WithLeader is how many voters work with the Leader. It differs from Reachable if the Leader is in a minority.
	WithLeader int
	// Quorum counts the voters that are InContact.
	Quorum
	Members []Member
	// Via is the status of the member that gets the next request. Its Member is "" if none answers.
	Via client.Status
	// HasLeadersView: the leader has said which members it reaches.
	HasLeadersView bool
	// Held: a playground holds messages.
	Held   bool
	IsEtcd bool

	// faults and hasRemote are those of the Facts.
	faults    Faults
	hasRemote bool
	// unready: the only node that this client knows runs, but is Unready.
	unready bool
	// allLinked: a playground knows that the voters that are InContact all reach each other.
	allLinked bool
	// slowest is the slowest link between two voters that are InContact; zero if none is known to be slow.
	slowest link
}

// Member is the condition of one member.
type Member struct {
	Name, Address string
	Voter         bool
	// StaysLearner: the member is a permanent learner. Any other member without a vote is joining.
	StaysLearner bool
	// InContact: the member can work with the leader or, without a leader, could take part in an election.
	InContact bool
	// Trouble is the worst one that the member has.
	Trouble Trouble
	// Idle: the member is InContact, but stores no entries, so it cannot help to commit.
	Idle bool
	// Stalled: the member is Idle, because it answers the leader but confirms none of the entries that it lacks.
	Stalled bool
	// Refusal says that the member serves no keys because another cluster calls it. It is "" for any other member.
	Refusal string
	// Took is the time of a sync for SlowDisk and Late, and that of a round trip for SlowLink.
	Took time.Duration

	err   error            // why it did not answer this client
	state playground.State // "" unless it is a node of a playground

	term     uint64   // its own, 0 if it did not answer
	blockage blockage // zero unless it hears a leader to which it cannot connect

	syncing      bool // the sync of Took has not ended
	refusesPeers bool // its client address is not known, and its Raft port refuses another member
	justStarted  bool // the failures of others to connect to it may be from before its start
	held         bool // the messages between it and the leader are held
	readable     bool // it answers, and has applied its log
}

// Trouble is what is wrong with a member.
type Trouble int

// The troubles. They say only what was observed: a member that does not answer may be dead, frozen or behind a
// firewall.
const (
	None Trouble = iota
	// Down: neither this client nor the leader reaches the member, or a playground knows that it does not run.
	Down
	// Silent: this client does not reach the member, and no leader with a working disk has said yet whether it does.
	Silent
	// Hidden: this client does not reach the member, but the leader does.
	Hidden
	// CutOff: the member answers this client, but is not in contact with the leader or with the other members.
	CutOff
	// Empty: a node without data runs in the place of the member.
	Empty
	// DiskFailed: the member says that it cannot store entries.
	DiskFailed
	// SlowDisk: the member says that its syncs are slow.
	SlowDisk
	// Stalled: the member answers the leader, but confirms none of the entries that it lacks. The cause is not known.
	Stalled
	// SlowLink: the leader's heartbeats to the member are slow, and those do not wait for a disk.
	SlowLink
	// Starting: the member runs, and is still loading its data.
	Starting
	// Unready: the member runs, but cannot check this client's user before it has a leader.
	Unready
	// Late: the member answers this client, and has not answered the leader in time. Unlike for CutOff, there is a
	// reason to think that messages still pass, such as a slow disk.
	Late
	// Replaced: a node of another cluster answers at the address of the member.
	Replaced
	// Untrusted: this client does not trust the node at the address of the member. A new secured cluster has a new CA,
	// but the member's certificate may also have expired.
	Untrusted
)

// IsSlow reports whether a member with the trouble works, but slowly.
func (t Trouble) IsSlow() bool { return t == SlowDisk || t == SlowLink }

// Assess returns the condition of a cluster. It does no I/O and reads no clock.
func Assess(f Facts) Condition {
	c := Condition{ClusterName: f.ClusterName, ClusterID: f.ClusterID, Held: f.Faults.Held, IsEtcd: f.Etcd}
	c.faults, c.hasRemote = f.Faults, f.HasRemote
	if f.Lone != nil {
		c.ClusterName, c.ClusterID, c.Via = f.Lone.ClusterName, f.Lone.ClusterID, *f.Lone
		return c
	}
	c.unready = IsUnready(f.LoneErr)
	c.Leader, c.Term, c.HasLeadersView = f.leader()
	contact := f.inContact(c.Leader, c.HasLeadersView)
	for i := range f.Members {
		m := f.member(i, contact[i], c)
		c.Members = append(c.Members, m)
		c.LastEntry = max(c.LastEntry, f.Own[i].Value.LastLogIndex)
		if m.Voter {
			c.Voters++
		}
		if m.Voter && m.InContact {
			c.Reachable++
		}
	}
	c.Via = f.via(c.Leader)
	c.ClusterName = cmp.Or(c.ClusterName, c.Via.ClusterName) // a list has the name only once the log is applied
	c.allLinked, c.slowest = f.linksAmong(Names(c.present()))
	c.WithLeader = c.Reachable
	if leader, _ := c.Member(c.Leader); !leader.InContact && !f.Etcd {
		c.WithLeader = len(f.Faults.Links.ReachedBy(c.Leader, slices.DeleteFunc(f.Voters(), f.Faults.Stop)))
	}
	return c
}

// member returns the condition of a member. c has the leader.
func (f Facts) member(i int, inContact bool, c Condition) Member {
	listed, own := f.Members[i], f.Own[i]
	m := Member{
		Name: listed.Name, Address: listed.KVAddress, Voter: listed.Voter, InContact: inContact,
		StaysLearner: listed.StaysLearner && !listed.Voter, err: own.Err, state: f.Faults.States[listed.Name],
	}
	m.Trouble, m.Took = f.trouble(i, inContact, c.Leader, c.HasLeadersView)
	mayFollowAnother := !f.answers(i) && m.Name != c.Leader && f.mayHang(c.Leader)
	m.Stalled = inContact && c.HasLeadersView && listed.Stalled && !f.Faults.HoldsAll() && !mayFollowAnother
	m.Idle = m.Stalled || (inContact && own.Value.Resources.Failure != "" && !f.Etcd)
	m.Refusal = f.refusal(i)
	m.term, m.blockage = own.Value.Term, f.blockageOf(i)
	m.held = f.Faults.holds(c.Leader, m.Name)
	m.justStarted = own.Value.Uptime < failureMemory
	m.syncing = m.Took > 0 && m.Took == own.Value.Stalled
	m.readable = f.answers(i) && f.takesPart(i) && (f.Etcd || Unapplied(own.Value) == 0)
	if m.Address == "" && m.Trouble == Silent {
		refuses := func(u client.UnreachableMember) bool { return u.Name == m.Name && isRefusal(u) }
		for _, other := range f.Own {
			m.refusesPeers = m.refusesPeers || slices.ContainsFunc(other.Value.Unreachable, refuses)
		}
	}
	return m
}

// answers reports whether a member has answered this client.
func (f Facts) answers(i int) bool { return f.Own[i].Err == nil && !f.Faults.Stop(f.Members[i].Name) }

// takesPart reports whether a member has answered this client, and could take part in an election.
func (f Facts) takesPart(i int) bool {
	return (f.answers(i) && f.Own[i].Value.Role != client.RoleWaiting) || IsUnready(f.Own[i].Err)
}

// leader returns the leader of the highest term, Condition.Term, and whether the Membership is that leader's view.
//
// The members and the Membership were not asked at the same moment, so each can contradict the other. A higher term
// wins. Within a term, a member that says that it does not lead is right.
func (f Facts) leader() (name string, term uint64, hasView bool) {
	highest := uint64(0)
	for i, m := range f.Members {
		own := f.Own[i].Value
		highest = max(highest, own.Term)
		switch {
		case !f.answers(i):
		case f.Etcd && own.Leader.Name != "" && own.Term >= term: // etcd's leader steps down without a majority
			name, term = own.Leader.Name, own.Term
		case own.Role == client.RoleLeader && own.Term >= term:
			name, term = m.Name, own.Term
		}
	}
	if name == "" {
		term = highest
	}
	i := slices.IndexFunc(f.Members, func(m client.MemberStatus) bool { return m.Role == client.RoleLeader })
	if !f.FromLeader || f.Etcd || i < 0 {
		return name, term, false
	}
	viewer, own := f.Members[i].Name, f.Own[i].Value
	hasSteppedDown := f.answers(i) && own.Role != client.RoleLeader && own.Term >= f.Term
	isReplaced := name != "" && name != viewer && term > f.Term
	mayBeGone := f.Faults.Stop(viewer) || slices.Contains(f.Unconfirmed, viewer) || slices.Contains(f.Ended, viewer)
	if hasSteppedDown || isReplaced || mayBeGone {
		return name, term, false
	}
	return viewer, f.Term, true
}

// inContact returns Member.InContact for each member.
func (f Facts) inContact(leader string, hasView bool) []bool {
	var running []string
	for i, m := range f.Members {
		if m.Voter && !f.Faults.Stop(m.Name) && (hasView || f.takesPart(i)) {
			running = append(running, m.Name)
		}
	}
	together := f.Faults.Links.Together(running, len(f.Voters()), leader)
	isLeading := slices.Contains(together, leader) || f.Faults.Links == nil
	contact := make([]bool, len(f.Members))
	for i, m := range f.Members {
		follows := f.answers(i) && (m.Name == leader || f.Own[i].Value.Leader.Name == leader)
		switch {
		case slices.Contains(f.Ended, m.Name), IsStarting(f.Own[i].Value):
		case leader == "", !isLeading, f.Faults.holds(leader, m.Name) && f.answers(i):
			contact[i] = f.takesPart(i)
		case follows && f.Faults.Links != nil && f.Faults.roundTrip(leader, m.Name) == 0:
			contact[i] = true // where the network is known, it is enough that the member hears the leader
		case hasView: // a leader that was elected just now has not contacted the members that follow it
			contact[i] = m.Reachable || m.Name == leader || (m.Awaited && follows)
		default:
			contact[i] = follows
		}
		// A leader notices a fault only after a second, but a playground knows it at once.
		if f.Faults.Links != nil {
			isLinked := func(voter string) bool { return f.Faults.Links(voter, m.Name) }
			isWithThem := slices.Contains(together, m.Name) || (!m.Voter && slices.ContainsFunc(together, isLinked))
			contact[i] = contact[i] && isWithThem && !f.Faults.Stop(m.Name)
		}
	}
	return contact
}

// trouble returns Member.Trouble and Member.Took.
func (f Facts) trouble(i int, inContact bool, leader string, hasView bool) (Trouble, time.Duration) {
	m, own := f.Members[i], f.Own[i].Value
	sync := max(own.Stalled, f.Faults.sync(m.Name, own.SlowSync))
	if sync < SlowSync {
		sync = 0
	}
	mayBeLinked := sync > 0 || m.SlowRoundTrip > 0 || f.mayAnswerLate(i)
	if f.Faults.Links != nil {
		mayBeLinked = f.Faults.Links(leader, m.Name) && (sync > 0 || f.Faults.roundTrip(leader, m.Name) > 0)
	}
	if f.mayHang(leader) && (f.Faults.Links == nil || f.Faults.Links(leader, m.Name)) {
		mayBeLinked = true
	}
	switch {
	case f.Faults.States[m.Name] == playground.Starting:
		return Starting, 0
	case f.Faults.Stop(m.Name):
		return Down, 0
	case IsStarting(own):
		return Starting, 0
	case IsEmpty(f.Own[i]) && !inContact:
		return Empty, 0
	case IsUnready(f.Own[i].Err):
		return Unready, 0
	case isOtherCluster(f.Own[i].Err) && !inContact:
		return Replaced, 0
	case errors.Is(f.Own[i].Err, client.ErrUntrusted) && !hasView:
		return Untrusted, 0
	case !f.answers(i) && inContact && !slices.Contains(f.Unconfirmed, m.Name):
		return Hidden, 0
	case !f.answers(i) && f.mayHang(leader) && !dial.IsRefused(f.Own[i].Err): // such a leader has not even tried
		return Silent, 0
	case !f.answers(i) && hasView && !inContact:
		return Down, 0
	case !f.answers(i):
		return Silent, 0
	case own.Resources.Failure != "" && !f.Etcd && own.Stalled < SlowSync:
		// etcd lists the alarms of all members as a failure, and kv also lists a very long sync.
		return DiskFailed, 0
	case !inContact && leader != "" && m.Name != leader && (mayBeLinked || f.isExpected(i)):
		return Late, sync
	case !inContact:
		return CutOff, 0
	case sync > 0:
		return SlowDisk, sync
	case f.Faults.holds(leader, m.Name): // what the leader measures is not the fault of the member
		return None, 0
	case hasView && m.SlowRoundTrip > 0:
		return SlowLink, m.SlowRoundTrip
	case hasView && m.Stalled:
		return Stalled, 0
	}
	return None, 0
}

// mayHang reports whether a recent sync of the leader has lasted for hungSync. If the leader does not answer this
// client, the only sign of that is a list in which it reaches nobody.
func (f Facts) mayHang(leader string) bool {
	i := slices.IndexFunc(f.Members, func(m client.MemberStatus) bool { return m.Name == leader })
	if i >= 0 && !f.answers(i) {
		isReached := func(m client.MemberStatus) bool { return m.Reachable && m.Name != leader }
		return f.FromLeader && !f.Etcd && !slices.ContainsFunc(f.Members, isReached)
	}
	return i >= 0 && max(f.Own[i].Value.Stalled, f.Own[i].Value.SlowSync) >= hungSync
}

// via returns Condition.Via: the status of the leader, or else of the member that has listed the others, or of any.
func (f Facts) via(leader string) (status client.Status) {
	for i, m := range slices.Backward(f.Members) {
		switch {
		case !f.answers(i):
		case !f.takesPart(i) && status.Member != "":
		case m.Name == leader:
			return f.Own[i].Value
		case status.Member != f.Member || status.Member == "":
			status = f.Own[i].Value
		}
	}
	return status
}
