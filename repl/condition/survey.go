package condition

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"kv/client"
	"kv/repl/command"
)

// survey is one look at a cluster.
type survey struct {
	env         *command.Env
	hurried     bool        // see Glance
	waitsForAll bool        // see Examine
	found       func(Facts) // see Follow; may be nil
	before      *Condition  // see Facts.Before
	faults      Faults
	asked       time.Time // by then, each member had answered or failed to
	// members is the newest list. Only if it has come during this look, it may be FromLeader.
	members client.Membership
	listing // the last one
	// early gets the list that a hurried survey has asked of the last leader, earlyFrom, beside the statuses.
	early     chan listing
	earlyFrom string
	own       map[string]command.Answer[client.Status]
	lone      *client.Status
	loneErr   error
}

// listing is a request for the list of members, and its result.
type listing struct {
	source  string // the member that was asked, "" for any
	askedAt time.Time
	list    client.Membership
	err     error
}

// askAll asks the members of an earlier list for their status, and then the best informed one for a new list. In that
// order it does not wait for an old leader that is frozen.
func (s *survey) askAll(ctx context.Context, earlier client.Membership) Facts {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.members, s.own = withoutView(earlier), make(map[string]command.Answer[client.Status])
	s.faults = FaultsOf(s.env.Playground)
	if s.waitsForAll {
		s.adoptList()
	}
	if s.hurried && earlier.FromLeader {
		s.early, s.earlyFrom = make(chan listing, 1), earlier.Member
		go func() { s.early <- s.fetch(ctx, earlier.Member) }()
	}
	s.askStatuses(ctx)
	best, _ := bestInformed(s.members, s.answers())
	if best.Member == "" && (len(s.members.Members) == 0 || !s.isLeaderless() || s.faults.Arranged) {
		s.askMembers(ctx, "")
		s.askStatuses(ctx)
	}
	if best, found := bestInformed(s.members, s.answers()); found && s.isWorthAsking(best) {
		s.askMembers(ctx, best.Member)
		if !s.members.FromLeader && best.Leader.Name != "" {
			s.askAnotherFollower(ctx)
		}
	}
	s.askStatuses(ctx) // of the members that are new in the list
	switch {
	case len(s.members.Members) > 0:
	case !isTimeout(s.err):
		s.askLone(ctx, answerWait)
	case !s.hurried: // a follower may have forwarded the request for the list to a frozen leader
		s.askLone(ctx, lastChance)
	}
	s.asked = time.Now()
	return s.facts(ctx)
}

// askAnotherFollower is called when a follower has got no list from its leader. That follower may have been cut off a
// moment ago, while the others still have their leader.
func (s *survey) askAnotherFollower(ctx context.Context) {
	maps.DeleteFunc(s.own, func(_ string, a command.Answer[client.Status]) bool { return a.Err == nil })
	s.askStatuses(ctx)
	others := slices.DeleteFunc(s.answers(), func(a command.Answer[client.Status]) bool {
		return a.Member == s.source || a.Value.Leader.Name == "" || a.Value.Freshness.LastContact > answerWait/2
	})
	if best, found := bestInformed(s.members, others); found {
		s.askMembers(ctx, best.Member)
	}
}

// askAgain asks for the list once more, and for the status of each member that has answered. A hurried survey becomes a
// full one and asks all members, because it has not waited long enough to learn why a member fails.
func (s *survey) askAgain(ctx context.Context) Facts {
	s.faults = FaultsOf(s.env.Playground)
	best, _ := bestInformed(s.members, s.answers())
	s.askMembers(ctx, cmp.Or(s.source, best.Member)) // any member might be one that is cut off
	maps.DeleteFunc(s.own, func(_ string, a command.Answer[client.Status]) bool { return a.Err == nil || s.hurried })
	s.hurried = false
	s.askStatuses(ctx)
	return s.facts(ctx)
}

// bound returns the context for one request.
func (s *survey) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.waitsForAll {
		return context.WithTimeout(ctx, examineWait)
	}
	return context.WithTimeout(ctx, answerWait)
}

// isLeaderless reports whether the cluster is a playground without a leader.
func (s *survey) isLeaderless() bool {
	return s.env.Playground != nil && s.env.Playground.Leader() == ""
}

// isWorthAsking reports whether a member has not been asked for the list, and would not forward the request to a leader
// that has already failed to answer it, or is known to be gone.
func (s *survey) isWorthAsking(member client.Status) bool {
	if member.Leader.Name == "" || isStranger(s.members, member.ClusterID, member.Self) {
		return member.Member != s.source
	}
	return member.Member != s.source && member.Leader.Name != s.source && !s.isLeaderless()
}

func (s *survey) askLone(ctx context.Context, wait time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	status, err := s.env.Client.Status(ctx, "")
	s.loneErr = err
	if err == nil {
		s.lone = &status
	}
}

// fetch asks a member for the list, or any member for "". It does not change the survey.
func (s *survey) fetch(ctx context.Context, source string) listing {
	ctx, cancel := s.bound(ctx)
	defer cancel()
	l := listing{source: source, askedAt: time.Now()}
	l.list, l.err = s.env.Client.MembersAt(ctx, source)
	return l
}

// askMembers takes over the list of a member, or of any member for "".
func (s *survey) askMembers(ctx context.Context, source string) {
	if source != "" && source == s.earlyFrom {
		s.listing, s.earlyFrom = <-s.early, ""
	} else {
		s.listing = s.fetch(ctx, source)
	}
	s.adoptList()
}

// adoptList takes over the result of the last listing.
func (s *survey) adoptList() {
	if s.err != nil {
		s.members = withoutView(s.members)
		return
	}
	if isStranger(s.members, s.list.ClusterID, authorOf(s.list).Member) { // another session has replaced the cluster
		clear(s.own)
	}
	s.members = newer(s.members, s.list)
}

// askStatuses asks the members that have not been asked yet, all at the same time. As soon as one of them says that it
// leads, it also asks that one for the list of members.
func (s *survey) askStatuses(ctx context.Context) {
	asking, cancel := s.bound(ctx)
	defer cancel()
	answers, open := make(chan command.Answer[client.Status], len(s.members.Members)), 0
	for _, name := range s.members.Names() {
		if _, asked := s.own[name]; asked || (s.faults.Stop(name) && !s.waitsForAll) {
			continue
		}
		open++
		go func() {
			status, err := s.env.Client.Status(asking, name)
			if err != nil && asking.Err() != nil && !IsUnready(err) && !s.waitsForAll {
				err = client.ErrTimeout
			}
			answers <- command.Answer[client.Status]{Member: name, Value: status, Err: err}
		}()
	}
	for ; open > 0; open-- {
		if (s.onlyLostAreOpen() && !s.waitsForAll) || (s.hurried && s.members.FromLeader) {
			defer time.AfterFunc(lastChance, cancel).Stop()
		}
		a := <-answers
		s.own[a.Member] = a
		if a.Value.Role == client.RoleLeader && (!s.members.FromLeader || a.Value.Term > s.members.Term) {
			s.askMembers(ctx, a.Member)
		}
	}
}

// onlyLostAreOpen reports whether the leader has lost contact with all members that have not answered yet.
func (s *survey) onlyLostAreOpen() bool {
	return s.members.FromLeader && !slices.ContainsFunc(s.members.Members, func(m client.MemberStatus) bool {
		_, asked := s.own[m.Name]
		return !asked && !s.faults.Stop(m.Name) && (m.Reachable || m.NeverContacted)
	})
}

// answers returns Facts.Own.
func (s *survey) answers() (all []command.Answer[client.Status]) {
	for _, name := range s.members.Names() {
		own, wasAsked := s.own[name]
		if !wasAsked {
			own.Err = client.ErrUnreachable
		}
		all = append(all, own)
	}
	return all
}

// facts returns what the survey has found, and also passes it to s.found.
func (s *survey) facts(ctx context.Context) Facts {
	f := Facts{Membership: s.members, Own: s.answers(), Lone: s.lone, LoneErr: s.loneErr, Faults: s.faults}
	f.Before, f.HasRemote = s.before, s.env.Remote != nil
	answered := s.lone != nil
	for i, m := range s.members.Members {
		answered = answered || f.Own[i].Err == nil
		isConfirmed := f.formerTrouble(m.Name) == Hidden || heardSince(m, s.askedAt, s.asked)
		if s.own[m.Name].Err != nil && !s.faults.Stop(m.Name) && s.members.FromLeader && m.Reachable && !isConfirmed {
			f.Unconfirmed = append(f.Unconfirmed, m.Name)
		}
	}
	f.Etcd = answered && s.env.Client.IsEtcd(ctx)
	if s.found != nil {
		s.found(f)
	}
	return f
}

// needsVerdict reports whether to wait until the leader has heard from the unconfirmed and the expected members, or has
// given them up.
func (s *survey) needsVerdict(f Facts) bool {
	if len(f.Unconfirmed) == 0 && !f.expectsContact() {
		return false
	}
	f.Ended = f.Unconfirmed
	return !s.hurried || Assess(f).Outlook() <= NoLeader
}
