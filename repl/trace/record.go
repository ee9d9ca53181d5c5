package trace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
)

// record is what the members recorded, put together.
type record struct {
	// events are in the order of their times. Those of a playground are there once, without a
	// member.
	events []client.Event
	// silent are the members that did not answer.
	silent []string
	// members are all members, and voters how many of them vote.
	members []string
	voters  int
	// dropped is how many older events the members did not keep.
	dropped uint64
	// now is the latest of the members' clocks.
	now time.Time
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
		r.members, r.voters = members.Names(), len(members.Voters())
	}
	c.Resolve(ctx)
	answers := command.AskMembers(ctx, r.members, func(ctx context.Context, member string) ([]client.EventPage, error) {
		return readEvents(ctx, c, member, within)
	})
	var failure error
	for _, a := range answers {
		if a.Err != nil {
			r.silent, failure = append(r.silent, a.Member), a.Err
		}
		for _, page := range a.Value {
			r.events, r.dropped = append(r.events, page.Events...), r.dropped+page.Dropped
			if page.Now.After(r.now) {
				r.now = page.Now
			}
		}
	}
	if len(r.silent) == len(r.members) {
		return r, failure
	}
	r.events = merge(r.events)
	return r, nil
}

func readEvents(ctx context.Context, c *client.Client, member string, within time.Duration) ([]client.EventPage, error) {
	all, err := c.Events(ctx, member, client.EventsRequest{Within: within})
	if err != nil {
		return nil, err
	}
	var pages []client.EventPage
	for page, err := range all {
		if err != nil {
			return nil, err
		}
		pages = append(pages, page)
	}
	return pages, nil
}

// order compares events by their times.
func order(a, b client.Event) int {
	return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Member, b.Member), cmp.Compare(a.Sequence, b.Sequence))
}

// merge puts the events of several members in order.
func merge(events []client.Event) []client.Event {
	slices.SortStableFunc(events, order)
	seen := make(map[string]bool)
	return slices.DeleteFunc(events, func(e client.Event) bool { return isRepeated(e, seen) })
}

// isPlayground reports whether an event was done to a playground. All members record it, with the same
// time.
func isPlayground(e client.Event) bool {
	return e.Kind == kvv1.Event_KIND_ACTION || e.Kind == kvv1.Event_KIND_FAULT_BEGAN || e.Kind == kvv1.Event_KIND_FAULT_ENDED
}

// isRepeated reports whether an event of a playground was seen before, and remembers it.
func isRepeated(e client.Event, seen map[string]bool) bool {
	if !isPlayground(e) {
		return false
	}
	key := fmt.Sprint(e.Time.UnixNano(), e.Kind, e.Peer, e.Action, e.Fault)
	repeated := seen[key]
	seen[key] = true
	return repeated
}
