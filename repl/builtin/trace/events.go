package trace

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/internal/moment"
	"kv/internal/words"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
)

// newestEvents is how many events are listed if -since does not say how many.
const newestEvents = 50

var listEvents = &command.Command{
	Name: "events", Args: "[MEMBER]", Help: "Show elections, votes, snapshots and faults.", Paged: true,
	More:         "The members record their newest events, a few thousand each.",
	Example:      "events -since 30s",
	MoreExamples: []string{"events n1 -follow"},
	NotOnEtcd:    noRaftLog,
	New: func(f *flag.FlagSet) command.Run {
		follow := f.Bool("follow", false, "keep showing new events until Ctrl-C")
		since := sinceFlag(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			member := command.First(args)
			if *follow {
				return followEvents(ctx, env.Client, member, *since)
			}
			r, err := readRecord(ctx, env.Client, member, since.within())
			if err != nil {
				return nil, err
			}
			r.events = slices.DeleteFunc(r.events, since.excludes)
			if hidden := len(r.events) - newestEvents; since.within() == 0 && hidden > 0 {
				r.events = r.events[hidden:]
				env.Note("%s not shown; -since 1h shows those of the last hour",
					words.Count(uint64(hidden), "earlier event"))
			}
			r.note(env)
			return eventsOf(r.events), nil
		}
	},
}

// start is the value of -since. The zero value sets no limit.
type start struct{ moment.Time }

func sinceFlag(f *flag.FlagSet) *start {
	since := new(start)
	command.Value(f, &since.Time, "since", "begin at `TIME`, such as 30s or 10:30", parsePast)
	return since
}

func parsePast(text string) (moment.Time, error) {
	t, err := command.Since(text)
	if err == nil && t.At.After(time.Now()) {
		err = errors.New("that is " + t.Describe(time.Now()))
	}
	return t, err
}

// age returns how long before now the start is.
func (s start) age(now time.Time) time.Duration {
	if s.IsRelative() {
		return s.Ago
	}
	return now.Sub(s.At)
}

// within returns the age of the events to ask the members for. A request may arrive late, so for an absolute time it
// asks for more, and excludes tells which events to drop.
func (s start) within() time.Duration {
	if s.IsRelative() {
		return s.Ago
	}
	return s.age(time.Now().Add(time.Minute))
}

func (s start) excludes(e client.Event) bool { return e.Time.Before(s.At) }

// missing says that members did not answer.
func missing(silent []string) string {
	whose := "its"
	if len(silent) > 1 {
		whose = "their"
	}
	return fmt.Sprintf("%s did not answer, so %s own events are missing.", words.List(silent), whose)
}

// event is an event as it is shown.
type event struct {
	Time     time.Time      `json:"time" csv:"1"`
	Member   string         `json:"member" csv:"2" print:"null"` // none for what was done to a playground
	Kind     string         `json:"kind" csv:"4"`
	Cause    string         `json:"cause,omitempty"`
	Term     uint64         `json:"term" csv:"3" print:"null"`
	Role     client.Role    `json:"role" csv:"5" print:"null"`
	Peer     string         `json:"peer" csv:"6" print:"null"`
	Index    uint64         `json:"index" csv:"7" print:"null"`
	Count    uint64         `json:"count" csv:"8" print:"null"`
	PreVote  bool           `json:"pre_vote" csv:"9"`
	Votes    []string       `json:"votes,omitempty"`
	Duration print.Duration `json:"duration_ms,omitempty"`
	Action   string         `json:"action,omitempty"`
	Fault    *fault.Fault   `json:"fault,omitempty"`
	Error    string         `json:"error,omitempty"`
	Text     string         `json:"text" csv:"11"`
	Reason   string         `json:"reason" csv:"10" print:"null"`

	kind   kvv1.Event_Kind
	undone bool // it explains nothing; see markUndone
}

func eventOf(e client.Event) event {
	shown := event{
		Time: e.Time, Member: e.Member, Kind: words.Enum(e.Kind), Cause: words.Enum(e.Cause), Term: e.Term, Role: e.Role,
		Peer: e.Peer, Index: e.Index, Count: e.Count, PreVote: e.PreVote, Votes: e.Votes, Duration: print.Duration(e.Duration),
		Action: words.Enum(e.Action), Fault: e.Fault, Text: sentence(e), Reason: reasonOrDeed(e), kind: e.Kind,
	}
	if isPlayground(e) {
		shown.Member = ""
	}
	if e.Err != nil {
		shown.Error = e.Err.Text
	}
	return shown
}

// reasonOrDeed says why an event happened or, if it needs no reason, what was done.
func reasonOrDeed(e client.Event) string {
	switch {
	case e.Fault != nil:
		return e.Fault.String()
	case e.Kind == kvv1.Event_KIND_ACTION:
		return sentence(e)
	case e.Kind == kvv1.Event_KIND_STARTED:
		return "kv " + e.Version
	case e.Kind == kvv1.Event_KIND_STOPPED && e.Err == nil:
		return verbPhrase(e)
	}
	return reason(e)
}

func eventsOf(events []client.Event) []event {
	shown := make([]event, len(events))
	for i, e := range events {
		shown[i] = eventOf(e)
	}
	return shown
}

const clock = "15:04:05.000"

// Draw implements print.Drawer.
func (e event) Draw(width int) string {
	return print.Wrap(print.Dim(e.Time.Format(clock))+"  "+e.color()(e.Text), width, len(clock)+2)
}

// Plain implements print.Plainer.
func (e event) Plain() string {
	return strings.Join([]string{e.Time.Format(time.RFC3339Nano), cmp.Or(e.Member, "-"), e.Kind, e.Text}, "\t")
}

// color returns what colors an event: green for a leader, red for a failure, yellow for what
// leads to one.
func (e event) color() func(...any) string {
	switch e.kind {
	case kvv1.Event_KIND_QUORUM_LOST, kvv1.Event_KIND_STOPPED, kvv1.Event_KIND_OVERWRITTEN,
		kvv1.Event_KIND_TWO_LEADERS, kvv1.Event_KIND_COMMITTED_LOST, kvv1.Event_KIND_DIVERGED:
		return bad
	case kvv1.Event_KIND_PEER_LOST, kvv1.Event_KIND_ACTION, kvv1.Event_KIND_FAULT_BEGAN, kvv1.Event_KIND_TRANSFER_REQUESTED,
		kvv1.Event_KIND_OFFERED_TO_LEAD, kvv1.Event_KIND_WRITE_FAILED:
		return warning
	case kvv1.Event_KIND_QUORUM_REGAINED, kvv1.Event_KIND_PEER_REGAINED, kvv1.Event_KIND_FAULT_ENDED:
		return good
	case kvv1.Event_KIND_ROLE:
		if e.Role == client.RoleLeader {
			return good
		}
		return warning
	}
	return fmt.Sprint
}
