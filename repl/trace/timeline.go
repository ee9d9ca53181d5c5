package trace

import (
	"cmp"
	"context"
	"flag"
	"slices"
	"time"

	"kv/client"
	"kv/repl/command"
)

// usualTimeline is how much time is drawn if -since does not say how much.
const usualTimeline = time.Minute

var showTimeline = &command.Command{
	Name: "timeline", Help: "Show who was leader, and when.",
	More: "Each member has a row, in which time runs to the right. Below are the times without a leader and, in\n" +
		"a playground, what was done to it.",
	Example: "timeline -since 5m",
	New: func(f *flag.FlagSet) command.Run {
		since := sinceFlag(f)
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			r, err := readRecord(ctx, env.Client, "", 0) // all of it: the leader may be an old one
			if err != nil {
				return nil, err
			}
			if len(r.silent) > 0 {
				env.Note("%s", missing(r.silent))
			}
			return timelineOf(r, cmp.Or(*since, usualTimeline)), nil
		}
	},
}

// timeline is what happened between two moments.
type timeline struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Members []string  `json:"members"`
	Spans   []span    `json:"spans"`   // what the members were
	Leaders []span    `json:"leaders"` // those with contact to a majority
	Gaps    []span    `json:"gaps"`    // the times without a leader
	Marks   []event   `json:"marks"`   // what was done to a playground

	events []client.Event // all that were recorded
}

// timelineOf draws the last part of a record, or all of it if it is shorter.
func timelineOf(r record, since time.Duration) timeline {
	t := timeline{From: r.now.Add(-since), To: r.now, Members: r.members, Marks: []event{}, events: r.events}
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
	t.Leaders, t.Gaps = visible(h.leaders()), visible(h.gaps())
	for _, e := range r.events {
		if isPlayground(e) && !e.Time.Before(t.From) {
			t.Marks = append(t.Marks, eventOf(e))
		}
	}
	return t
}
