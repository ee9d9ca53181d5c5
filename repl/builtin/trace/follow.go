package trace

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
	"kv/repl/waiting"
)

const (
	backlog     = 10 * time.Second       // the age of the events that come before the new ones
	holdBack    = 150 * time.Millisecond // so that an earlier event of another member can overtake
	askAgain    = time.Second            // the pause before a member that is gone is asked again
	releaseTick = 50 * time.Millisecond
)

// arrival is an event by the clock of its member, and how far that is ahead.
type arrival struct {
	event client.Event
	ahead time.Duration
}

// buffer holds events back, so that those of several members can be put in order.
type buffer struct {
	events  []client.Event
	arrived map[eventID]time.Time
}

type eventID struct {
	member   string
	sequence uint64
}

// followEvents returns the events of one member, or of all for "", as they happen.
func followEvents(ctx context.Context, c *client.Client, member string, since start) (any, error) {
	members := []string{member}
	if member != "" {
		if _, err := c.Status(ctx, member); err != nil {
			return nil, err
		}
	} else {
		all, err := c.Members(ctx)
		if err != nil {
			return nil, err
		}
		members = all.Names()
	}
	return print.Live[event](func(yield func(event, error) bool) {
		show := func(e client.Event) bool { return since.excludes(e) || yield(eventOf(e), nil) }
		follow(ctx, c, members, member == "", cmp.Or(since.within(), backlog), show)
	}), nil
}

// follow calls yield with the events of members as they happen, in the order of their times, until it returns false or
// ctx ends. With others it also follows the members that join.
func follow(ctx context.Context, c *client.Client, members []string, others bool, since time.Duration, yield func(client.Event) bool) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(waiting.Off(ctx)) // the events of the others go on while a member is down
	defer cancel()
	arrived := make(chan arrival)
	var clocks clocks
	add := func(member string) { wg.Go(func() { followMember(ctx, c, member, since, &clocks, arrived) }) }
	for _, m := range members {
		add(m)
	}
	tick := time.NewTicker(releaseTick)
	defer tick.Stop()
	held := buffer{arrived: make(map[eventID]time.Time)}
	seen := make(map[string]bool)
	for {
		select {
		case <-ctx.Done():
			return
		case a := <-arrived:
			e := a.event
			if isRepeated(e, seen) {
				continue
			}
			e.Time = e.Time.Add(-a.ahead)
			held.add(e)
			if joined := e.Kind == kvv1.Event_KIND_MEMBER_JOINED && others; joined && !slices.Contains(members, e.Peer) {
				members = append(members, e.Peer)
				add(e.Peer)
			}
		case now := <-tick.C:
			for _, e := range held.release(now.Add(-holdBack)) {
				if !yield(e) {
					return
				}
			}
		}
	}
}

func (b *buffer) add(e client.Event) {
	b.events, b.arrived[eventID{e.Member, e.Sequence}] = append(b.events, e), time.Now()
}

// release returns the events that arrived before a time, and with them those that happened earlier, in
// the order of their times.
func (b *buffer) release(before time.Time) []client.Event {
	all := merge(b.events)
	n := len(all)
	for n > 0 && !b.arrived[eventID{all[n-1].Member, all[n-1].Sequence}].Before(before) {
		n--
	}
	for _, e := range all[:n] {
		delete(b.arrived, eventID{e.Member, e.Sequence})
	}
	b.events = all[n:]
	return all[:n]
}

// followMember sends the events of a member until ctx ends. After an interruption it goes on
// behind the last event.
func followMember(ctx context.Context, c *client.Client, member string, since time.Duration, clocks *clocks, to chan<- arrival) {
	r := client.EventsRequest{Follow: true, Within: since}
	for ctx.Err() == nil {
		followOnce(ctx, c, member, &r, clocks, to)
		wait.Sleep(ctx, askAgain)
	}
}

// followOnce sends the events of one call, and advances the request. It ends the call if a clock seems to have been
// set: only a new one can tell that from a delay.
func followOnce(ctx context.Context, c *client.Client, member string, r *client.EventsRequest, clocks *clocks, to chan<- arrival) {
	asked := time.Now()
	pages, err := c.Events(ctx, member, *r)
	if err != nil {
		return
	}
	ahead, first := time.Duration(0), true
	for page, err := range pages {
		switch {
		case err != nil:
			return
		case first:
			ahead, first = clocks.ahead(asked, page.Now), false
		case (time.Until(page.Now) - ahead).Abs() > notableSkew:
			return
		}
		r.Recording, r.Within = page.Recording, 0
		for _, e := range page.Events {
			r.From = e.Sequence + 1
			select {
			case to <- arrival{e, ahead}:
			case <-ctx.Done():
				return
			}
		}
	}
}
