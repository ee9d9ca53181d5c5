package trace

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"slices"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
)

// usualTimeline is how much time is drawn if -since does not say how much.
const usualTimeline = time.Minute

var showTimeline = &command.Command{
	Name: "timeline", Help: "Show who was leader, and when.",
	More: "Each member has a row, in which time runs to the right. Below are the times without a leader and, in\n" +
		"a playground, what was done to it.",
	Example:   "timeline -since 5m",
	NotOnEtcd: noRaftLog,
	New: func(f *flag.FlagSet) command.Run {
		since := sinceFlag(f)
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			r, err := readRecord(ctx, env.Client, "", 0) // all of it: the leader may be an old one
			if err != nil {
				return nil, err
			}
			r.note(env)
			return timelineOf(r, cmp.Or(since.age(r.now), usualTimeline)), nil
		}
	},
}

// timeline is what happened between two moments.
type timeline struct {
	From    time.Time   `json:"from" csv:"1"`
	To      time.Time   `json:"to" csv:"2"`
	Members []string    `json:"members" csv:"3"`
	Spans   []span      `json:"spans"`                  // what the members were
	Leaders []span      `json:"led" csv:"4"`            // those with contact to a majority
	Gaps    []span      `json:"without_quorum" csv:"5"` // the times without a leader
	Marks   []event     `json:"marks"`                  // what was done to a playground
	Faults  []faultSpan `json:"faults" csv:"6"`
	Votes   []event     `json:"votes" csv:"7"`   // that were granted, without pre-votes
	Refused []event     `json:"refused" csv:"8"` // attempts to write that failed
	Done    []event     `json:"done" csv:"9"`    // what was done to the nodes of a playground

	contested map[uint64]bool // see hearsay
	mayHide   bool            // the members that did not answer may have a leader
}

// faultSpan is the time of a fault.
type faultSpan struct {
	Fault string    `json:"fault"`
	From  time.Time `json:"from"`
	To    time.Time `json:"to" print:"null"` // zero while it lasts
}

// timelineOf draws the last part of a record, or all of it if it is shorter.
func timelineOf(r record, since time.Duration) timeline {
	t := timeline{From: r.now.Add(-since), To: r.now, Members: r.members}
	if len(r.events) > 0 && r.dropped == 0 && r.events[0].Time.After(t.From) {
		t.From = r.events[0].Time
	}
	h := historyOf(r)
	visible := func(spans []span) []span {
		return slices.DeleteFunc(append([]span{}, spans...), func(s span) bool { return !s.within(t.From, t.To) })
	}
	for _, m := range r.members {
		t.Spans = append(t.Spans, visible(h.spans[m])...)
	}
	t.Leaders, t.Gaps, t.contested = visible(h.leaders()), visible(h.gaps()), h.contested
	t.mayHide = h.mayHide(r)
	t.Faults = faultsSince(r.events, t.From)
	events := func(wanted func(client.Event) bool) []event {
		return eventsOf(slices.DeleteFunc(slices.Clone(r.events), func(e client.Event) bool { return e.Time.Before(t.From) || !wanted(e) }))
	}
	t.Marks = events(isPlayground)
	t.Votes = events(func(e client.Event) bool { return e.Kind == kvv1.Event_KIND_VOTE_GRANTED && !e.PreVote })
	t.Refused = events(func(e client.Event) bool { return e.Kind == kvv1.Event_KIND_WRITE_FAILED })
	t.Done = events(func(e client.Event) bool { return e.Kind == kvv1.Event_KIND_ACTION })
	return t
}

// faultsSince returns the faults that had not ended before a time.
func faultsSince(events []client.Event, from time.Time) []faultSpan {
	all := []faultSpan{}
	active := make(map[string]int) // by fault, its index in all
	for _, e := range events {
		fault := fmt.Sprint(e.Fault)
		i, began := active[fault]
		switch {
		case e.Kind == kvv1.Event_KIND_FAULT_BEGAN:
			active[fault] = len(all)
			all = append(all, faultSpan{Fault: fault, From: e.Time})
		case e.Kind == kvv1.Event_KIND_FAULT_ENDED && began:
			all[i].To = e.Time
			delete(active, fault)
		}
	}
	return slices.DeleteFunc(all, func(f faultSpan) bool { return !f.To.IsZero() && f.To.Before(from) })
}
