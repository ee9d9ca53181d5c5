package trace

import (
	"context"
	"fmt"
	"slices"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// record is what the members recorded, put together.
type record struct {
	// events are in the order of their times, which are by the clock of this process. Those of a
	// playground are there once.
	events []client.Event
	// silent are the members that did not answer.
	silent []string
	// members are all members, and voters how many of them vote.
	members []string
	voters  int
	// learners are the members that do not vote.
	learners []string
	// clusterName is "" in the record of one member.
	clusterName string
	// dropped is how many older events the members did not keep.
	dropped uint64
	// skewed has a sentence about each member whose clock is notably off.
	skewed []string
	// now is when the record was read.
	now time.Time
	// refusing are the members whose client port refuses connections, as far as that is known.
	refusing []string
	// arranged is set if `arrange` has started the cluster. Who votes for whom is the point of such a cluster.
	arranged bool
	// plainElections is set if the members follow the paper's rules, after `arrange -paper`.
	plainElections bool
	// measures are set by readMeasuredRecord.
	measures measures
	// listedBy is the member that has listed the members as their leader; "" if no leader has.
	listedBy string
	// leaderInDoubt is the result of isLeaderInDoubt. Only `why` sets it.
	leaderInDoubt bool
}

// votersOf returns those of some members that vote.
func (r record) votersOf(members []string) []string { return without(members, r.learners) }

func (r record) answeringVoters() []string { return r.votersOf(without(r.members, r.silent)) }

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// readRecord reads the events of one member, or of all for "". within limits their age; 0 sets no
// limit. It fails if no member answers.
func readRecord(ctx context.Context, c *client.Client, member string, within time.Duration) (record, error) {
	r := record{members: []string{member}}
	if member == "" {
		members, err := c.Members(ctx)
		if err != nil {
			return r, err
		}
		members = condition.NewestList(ctx, c, members)
		r.members, r.voters, r.clusterName = members.Names(), len(members.Voters()), members.ClusterName
		r.learners = without(r.members, members.Voters())
		if members.FromLeader {
			r.listedBy = members.Leader.Name
		}
	}
	c.Resolve(ctx)
	answers := askForEvents(ctx, c, r.members, within)
	r.now = time.Now().Round(0)
	var failure error
	seen := make(map[string]bool)
	for _, a := range answers {
		if a.Err != nil {
			r.silent, failure = append(r.silent, a.Member), a.Err
		}
		if a.Value.ahead.Abs() >= notableSkew {
			r.skewed = append(r.skewed, fmt.Sprintf(clockIsOff, a.Member, print.Duration(a.Value.ahead.Abs())))
		}
		r.dropped += a.Value.dropped
		for _, e := range a.Value.events {
			if !isRepeated(e, seen) {
				e.Time = e.Time.Add(-a.Value.ahead)
				r.events = append(r.events, e)
			}
		}
	}
	if len(r.silent) == len(r.members) {
		return r, failure
	}
	r.events = merge(r.events)
	return r, nil
}

// isLeaderInDoubt reports whether the events end with a leader that does not confirm that it leads. Its end may not be
// recorded: a frozen leader records nothing, and neither does a follower that waits for its disk.
func isLeaderInDoubt(ctx context.Context, c *client.Client, r record) bool {
	_, leader := historyOf(r).lastLeaders()
	switch {
	case leader.Term == 0, leader.Member == r.listedBy:
		return false
	case slices.Contains(r.silent, leader.Member):
		return true
	default: // it may have been elected after the members were listed
		return command.AskMembers(ctx, []string{leader.Member}, c.Status)[0].Value.Role != client.RoleLeader
	}
}

// staleAfter is the age at which an answer no longer tells the present: an election takes less time.
const staleAfter = 250 * time.Millisecond

// askForEvents asks members for their events. Those that have answered long before the wait for the others has ended are
// asked again, or the record would pass off the time of that wait as one in which nothing happened.
func askForEvents(ctx context.Context, c *client.Client, members []string, within time.Duration) []command.Answer[memberEvents] {
	var clocks clocks
	ask := func(ctx context.Context, member string) (memberEvents, error) {
		return readEvents(ctx, c, member, within, &clocks)
	}
	answers := command.AskMembers(ctx, members, ask)
	var stale []string
	for _, a := range answers {
		if a.Err == nil && time.Since(a.Value.read) > staleAfter {
			stale = append(stale, a.Member)
		}
	}
	for _, a := range command.AskMembers(ctx, stale, ask) {
		if a.Err == nil {
			answers[slices.Index(members, a.Member)] = a
		}
	}
	return answers
}

// note tells what a reader should know about a record.
func (r record) note(env *command.Env) {
	for _, text := range r.skewed {
		env.Note("%s", text)
	}
	if len(r.silent) > 0 {
		env.Note("%s", missing(r.silent))
	}
}

// memberEvents is the answer of one member.
type memberEvents struct {
	events  []client.Event // by its clock
	dropped uint64
	ahead   time.Duration // of its clock
	read    time.Time
}

func readEvents(ctx context.Context, c *client.Client, member string, within time.Duration, clocks *clocks) (memberEvents, error) {
	asked := time.Now()
	pages, err := c.Events(ctx, member, client.EventsRequest{Within: within})
	if err != nil {
		return memberEvents{}, err
	}
	var r memberEvents
	first := true
	for page, err := range pages {
		if err != nil {
			return memberEvents{}, err
		}
		if first {
			r.ahead, first = clocks.ahead(asked, page.Now), false
		}
		r.events, r.dropped = append(r.events, page.Events...), r.dropped+page.Dropped
	}
	r.read = time.Now()
	return r, nil
}

// isPlayground reports whether an event was done to a playground, or found by it. All members record it, with the same
// time.
func isPlayground(e client.Event) bool {
	isFault := e.Kind == kvv1.Event_KIND_FAULT_BEGAN || e.Kind == kvv1.Event_KIND_FAULT_ENDED
	return e.Kind == kvv1.Event_KIND_ACTION || isFault || isDamage(e)
}

// isRepeated reports whether an event of a playground was seen before, and remembers it. Its time is the member's.
func isRepeated(e client.Event, seen map[string]bool) bool {
	if !isPlayground(e) {
		return false
	}
	key := fmt.Sprint(e.Time.UnixNano(), e.Kind, e.Peer, e.Action, e.Fault, e.Index, e.Count)
	repeated := seen[key]
	seen[key] = true
	return repeated
}
