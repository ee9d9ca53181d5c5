// Package news decides what to tell a person at the prompt about the changes of their cluster, and when. It does no
// I/O and reads no clock: a Teller gets each condition that the prompt has seen, with its time.
//
// A Teller follows the membership, each member, the leader, and the outlook for writes. For each subject it
// remembers what the person was last told. A change is news once it has lasted for a moment, so the states through
// which an election passes are not told.
package news

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"kv/internal/words"
	"kv/repl/condition"
)

const (
	// moment is how long most changes must last.
	moment = 300 * time.Millisecond
	// longestDelay bounds the time for which news waits for other changes.
	longestDelay = time.Second
	// election is how long a majority may be without a leader before that is news by itself. It is also how long a
	// member must be fast again: a new leader has not measured its links yet.
	election = 3 * time.Second
)

// Teller turns conditions into news. The zero value is ready. The first condition is not news.
type Teller struct {
	cluster string // its ID
	members map[string]*subject[condition.Trouble]
	leader  subject[string]
	outlook subject[condition.Outlook]
	roster  roster
	outage  outage
	// term is the last one in which the leader that was told is known to have led.
	term uint64
	// unseen has the members whose last trouble was only that this shell did not reach them.
	unseen map[string]bool
	// lacksMajority: the person was told that a majority is missing, and not yet that it is back. onlyFromHere: that
	// may only have been so for this shell.
	lacksMajority, onlyFromHere bool
	// dueSince is when the news became due that is waiting for other changes; zero for none.
	dueSince time.Time

	hush     *Hush // nil unless it has yet to begin
	hushEnds struct{ troubles, recoveries, leader time.Time }
	flood    flood
}

// subject is something that can change.
type subject[State comparable] struct {
	told, seen State
	since      time.Time // when it was first seen in that state
}

// see notes the present state.
func (s *subject[State]) see(now time.Time, state State) {
	if state != s.seen {
		s.seen, s.since = state, now
	}
}

func (s *subject[State]) set(state State) { s.told, s.seen = state, state }

func (s *subject[State]) hasChanged() bool { return s.seen != s.told }

// Hush says for how long changes are no news, because a command or a lesson has announced them. The times count from
// the next condition, which is included. A negative time leaves that kind of change as news.
type Hush struct {
	// Troubles and Recoveries are those of members, and what they mean for the majority.
	Troubles, Recoveries time.Duration
	Leader               time.Duration
}

// Hush keeps changes out of the news for a time.
func (t *Teller) Hush(h Hush) { t.hush = &h }

// Known notes that the person has seen a condition.
func (t *Teller) Known(c condition.Condition) {
	if t.members == nil || t.isOther(c) {
		*t = Teller{unseen: make(map[string]bool)}
	}
	t.cluster, t.members = cmp.Or(c.ClusterID, t.cluster), make(map[string]*subject[condition.Trouble])
	for _, m := range c.Members {
		t.members[m.Name] = new(subject[condition.Trouble])
		t.members[m.Name].set(troubleOf(m))
		t.noteUnseen(m)
	}
	t.outlook.set(c.Outlook())
	t.noteMajority(c)
	if c.Leader != "" {
		t.KnownLeader(c.Leader)
		t.term = c.Term
	}
}

func (t *Teller) noteUnseen(m condition.Member) {
	if m.Trouble != condition.None {
		t.unseen[m.Name] = m.Trouble == condition.Hidden || (m.Trouble == condition.Silent && !m.Refuses())
	}
}

// isOther reports whether a condition is that of another cluster than the one before.
func (t *Teller) isOther(c condition.Condition) bool {
	return t.cluster != "" && len(c.Members) > 0 && c.ClusterID != t.cluster
}

// KnownLeader notes that the person knows who leads.
func (t *Teller) KnownLeader(name string) { t.leader.set(name) }

// KnownMembers notes that the person knows that some members have joined or were removed.
func (t *Teller) KnownMembers(names []string) {
	t.roster.announced = append(t.roster.announced, names...)
}

// Missed notes that the cluster may have passed through conditions that the Teller has not got.
func (t *Teller) Missed() { t.outage.watching = false }

// noteMajority notes what the outlook that the person was last told says about the majority.
func (t *Teller) noteMajority(c condition.Condition) {
	switch t.outlook.told {
	case condition.NoAnswer, condition.NoMajority:
		t.lacksMajority = true
		t.onlyFromHere = t.outlook.told == condition.NoAnswer || c.MayHideMajority()
	case condition.Blocked, condition.Writable:
		t.lacksMajority = false
	}
}

// Next returns the news for a condition that was seen at a time, or "" for none. again is the longest time until the
// Teller should get the next condition, or 0 if only a change matters.
//
// gap returns for how long the cluster had no leader before the present one, such as "257 ms", or "" if that is not
// known.
func (t *Teller) Next(now time.Time, c condition.Condition, gap func() string) (text string, again time.Duration) {
	if t.members == nil || t.isOther(c) {
		t.Known(c)
		t.see(now, c)
		return "", 0
	}
	t.see(now, c)
	t.applyHush(now, c)

	var timers timers
	changed := c.Where(func(m condition.Member) bool {
		s := t.members[m.Name]
		return s.hasChanged() && timers.isOver(now, s.since, t.mustLast(s, m.Voter))
	})
	outlookLasts := moment
	if t.outlook.seen == condition.NoLeader && t.outlook.told > condition.NoLeader {
		outlookLasts = election
	}
	isDue := len(changed) > 0 || len(t.roster.changes()) > 0
	isDue = (t.outlook.hasChanged() && timers.isOver(now, t.outlook.since, outlookLasts)) || isDue
	isDue = (t.leader.hasChanged() && timers.isOver(now, t.leader.since, moment)) || isDue
	if isDue && !t.isSettling(now, &timers) {
		subjects := append(condition.Names(changed), t.roster.changes()...)
		if t.leader.hasChanged() {
			subjects = append(subjects, "the leader")
		}
		if t.flood.isOn() {
			gap = func() string { return "" } // nobody will read it
		}
		text = t.flood.pass(now, strings.Join(t.tell(now, c, changed, gap), " "), subjects)
	}
	if summary := t.flood.summary(now, c, &timers); summary != "" {
		text = summary
	}
	return text, timers.next
}

// isSettling reports whether news that is due should wait, because a member has changed less than a moment ago. A new
// leader reaches its followers one after the other, so a count of the voters would be too low.
func (t *Teller) isSettling(now time.Time, timers *timers) bool {
	if t.dueSince.IsZero() {
		t.dueSince = now
	}
	for _, s := range t.members {
		if s.hasChanged() && !timers.isOver(now, s.since, moment) && now.Sub(t.dueSince) < longestDelay {
			return true
		}
	}
	t.dueSince = time.Time{}
	return false
}

// troubleOf returns the state of a member for the news. Whether a leader confirms that it is gone is no change.
func troubleOf(m condition.Member) condition.Trouble {
	if m.Trouble == condition.Silent {
		return condition.Down
	}
	return m.Trouble
}

// see notes the states of all subjects, as far as the condition shows them.
func (t *Teller) see(now time.Time, c condition.Condition) {
	t.cluster = cmp.Or(c.ClusterID, t.cluster)
	t.roster.see(c)
	t.outage.see(now, c)
	maps.DeleteFunc(t.members, func(name string, _ *subject[condition.Trouble]) bool {
		_, isMember := c.Member(name)
		return !isMember
	})
	for _, m := range c.Members {
		t.noteUnseen(m)
		s := t.members[m.Name]
		if s == nil {
			s = new(subject[condition.Trouble])
			t.members[m.Name] = s
		}
		if shows(c, s.told, m) {
			s.see(now, troubleOf(m))
		} else {
			s.seen = s.told
		}
	}
	switch outlook := c.Outlook(); {
	case outlook == condition.Unknown, outlook == condition.Blocked && c.Held:
		t.outlook.seen = t.outlook.told
	default:
		t.outlook.see(now, outlook)
	}
	if c.Outlook() <= condition.NoLeader {
		t.leader.seen = t.leader.told // a leader that is gone again is no news
		return
	}
	t.leader.see(now, c.Leader)
	if !t.leader.hasChanged() && t.outlook.told > condition.NoLeader {
		t.term = c.Term
	}
}

// shows reports whether a condition can show that a member no longer has the trouble that was told. Only a leader knows
// of some troubles, so they have not ended just because there is no leader.
func shows(c condition.Condition, told condition.Trouble, m condition.Member) bool {
	switch {
	case c.Held && (told == condition.Stalled || told == condition.SlowLink): // nothing is measured meanwhile
		return m.Trouble != condition.None
	case told == condition.SlowLink && m.Name == c.Leader: // nobody measures the link to a leader
		return m.Trouble != condition.None
	case c.Leader != "":
		return true
	case told == condition.Hidden:
		return m.Trouble != condition.Silent
	case told == condition.CutOff, told == condition.Late, told == condition.Stalled, told == condition.SlowLink:
		return m.Trouble != condition.None
	}
	return true
}

// mustLast returns how long the change of a member must last to be news.
func (t *Teller) mustLast(s *subject[condition.Trouble], isVoter bool) time.Duration {
	from, to := s.told, s.seen
	wasSlow := from.IsSlow() || from == condition.Stalled
	// The leader will soon reach a member that has just started, or whose slow disk is storing a new term. If a command
	// has started the member, its return was taken as told before there was a leader.
	wasAway := from == condition.Down || from == condition.Starting || from == condition.Unready
	mayHaveStarted := wasAway || !s.since.After(t.hushEnds.recoveries)
	mayBeJoining := !isVoter && from == condition.None
	isLate := ((mayHaveStarted || wasSlow) && (to == condition.CutOff || to == condition.Late)) || mayBeJoining
	// One answer does not show that a late member answers in time again.
	mayRelapse := (wasSlow || from == condition.Late) && (to == condition.None || to == condition.Stalled)
	// When a member returns, the leader's last round trips to it are from before its absence.
	mayBeOutdated := to == condition.SlowLink && (wasAway || from == condition.CutOff || from == condition.Late)
	if mayRelapse || mayBeOutdated || isLate {
		return election
	}
	return moment
}

// applyHush takes the changes as told that a command or a lesson has announced.
func (t *Teller) applyHush(now time.Time, c condition.Condition) {
	ends := &t.hushEnds
	if h := t.hush; h != nil {
		ends.troubles, ends.recoveries, ends.leader = now.Add(h.Troubles), now.Add(h.Recoveries), now.Add(h.Leader)
		t.hush = nil
	}
	isHushed := func(isRecovery bool) bool {
		return (isRecovery && !now.After(ends.recoveries)) || (!isRecovery && !now.After(ends.troubles))
	}
	for _, s := range t.members {
		if isHushed(s.seen == condition.None) {
			s.told = s.seen
		}
	}
	if isHushed(t.outlook.seen > t.outlook.told) {
		t.outlook.told, t.lacksMajority = t.outlook.seen, false
		t.noteMajority(c)
	}
	if isHushed(false) {
		t.roster.told = t.roster.seen
	}
	if !now.After(ends.leader) && t.leader.hasChanged() {
		t.KnownLeader(t.leader.seen)
	}
}

// tell returns the sentences about the members that have changed, about a new leader, and about the outlook.
func (t *Teller) tell(
	now time.Time, c condition.Condition, changed []condition.Member, gap func() string,
) (sentences []string) {
	var troubled []condition.Member
	recovered := make(map[condition.Trouble][]string)
	for _, m := range changed {
		s := t.members[m.Name]
		if s.seen == condition.None {
			kind := kindOfRecovery(s.told, t.unseen[m.Name])
			recovered[kind] = append(recovered[kind], m.Name)
		} else {
			troubled = append(troubled, m)
		}
		s.told = s.seen
	}
	before, outlook := t.outlook.told, t.outlook.seen
	if len(changed) == 0 && outlook < before { // the outlook alone would not say who is missing
		troubled = c.Where(func(m condition.Member) bool { return m.Trouble != condition.None })
		for _, m := range troubled {
			t.members[m.Name].set(troubleOf(m))
		}
	}
	if len(troubled) > 0 { // no command has announced the end of this trouble
		t.hushEnds.recoveries = time.Time{}
	}
	sentences = slices.Concat(t.roster.tell(), recoveries(recovered), c.Describe(troubled))
	hasLeader := c.Outlook() > condition.NoLeader
	switch {
	case !hasLeader || !t.lacksMajority:
	case t.onlyFromHere:
		sentences = append(sentences, "This shell reaches the cluster again.")
	default:
		sentences = append(sentences, "The majority is back.")
	}
	if hasLeader && (t.leader.hasChanged() || before <= condition.NoLeader) {
		sentences = append(sentences, t.succession(c, gap))
		t.KnownLeader(c.Leader)
		t.term = c.Term
	}
	t.outlook.told = outlook
	t.noteMajority(c)
	if len(troubled) > 0 || outlook != condition.Writable || before == condition.Blocked {
		return append(sentences, c.Consequence()...)
	}
	return sentences
}

// succession says who leads now, and after how long.
func (t *Teller) succession(c condition.Condition, gap func() string) string {
	text := c.Leader + " leads now"
	switch {
	case t.leader.told == "" && t.outage.length == "": // its election may have been long before this shell was opened
		return text + "."
	case c.Term < t.term: // an old leader, whose disk hangs, has not stepped down yet: no election has ended an outage
		return text + "."
	case t.leader.hasChanged():
	case c.Term == t.term:
		return c.Leader + " still leads."
	default:
		text = c.Leader + " leads again"
	}
	length := t.outage.length
	if length == "" || !t.outage.skipsTerm { // otherwise the gap may be only the last part of the outage
		length = cmp.Or(gap(), length)
	}
	if length == "" {
		return text + "."
	}
	return text + ", after " + length + " without a leader."
}

// kindOfRecovery returns one trouble for all those whose end is told in the same words. A member that was only unseen
// may never have been away.
func kindOfRecovery(from condition.Trouble, wasUnseen bool) condition.Trouble {
	if wasUnseen {
		return condition.Hidden
	}
	switch from {
	case condition.SlowDisk, condition.SlowLink:
		return condition.SlowDisk
	case condition.Stalled, condition.DiskFailed:
		return condition.Stalled
	}
	return condition.Down
}

// recoveries returns the sentences about members whose trouble has ended, by kindOfRecovery.
func recoveries(names map[condition.Trouble][]string) (sentences []string) {
	for _, kind := range []struct {
		trouble          condition.Trouble
		singular, plural string
	}{
		{condition.Down, "is back", "are back"},
		{condition.Hidden, "answers this shell again", "answer this shell again"},
		{condition.Stalled, "stores entries again", "store entries again"},
		{condition.SlowDisk, "is fast again", "are fast again"},
	} {
		sentences = append(sentences, about(names[kind.trouble], kind.singular, kind.plural)...)
	}
	return sentences
}

// about returns a sentence about some members, or none if there are no members.
func about(names []string, singular, plural string) []string {
	switch len(names) {
	case 0:
		return nil
	case 1:
		return []string{names[0] + " " + singular + "."}
	}
	return []string{words.List(names) + " " + plural + "."}
}

// timers finds the earliest time at which something becomes due.
type timers struct{ next time.Duration }

// isOver reports whether a duration has passed since a time. If it has not, it notes when it will have.
func (t *timers) isOver(now, since time.Time, d time.Duration) bool {
	left := d - now.Sub(since)
	if left > 0 && (t.next == 0 || left < t.next) {
		t.next = left
	}
	return left <= 0
}
