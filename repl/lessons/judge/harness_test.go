//go:build slow

package judge

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
)

// parse stands for the parser of a session.
func parse(text string) (*command.Parsed, error) {
	words := strings.Fields(text)
	c := &command.Command{Name: words[0]}
	switch c.Name {
	case "put":
		c.Args, c.Writes = "KEY VALUE", true
	case "get":
		c.Args = "KEY"
	case "kill", "start":
		c.Args, c.Playground = "NODE…", true
	case "hold", "release", "deliver", "load":
		c.Playground = true
	}
	parsed := &command.Parsed{Name: c.Name, Args: words[1:], Command: c}
	if i := slices.Index(words, "-n"); i > 0 {
		parsed.Args, parsed.Flags = words[1:i], map[string]string{"n": words[i+1]}
	}
	return parsed, nil
}

// world stands for the loop, the clock and the cluster.
type world struct {
	t        *testing.T
	state    State
	now      time.Time
	paused   bool
	cluster  Situation
	callers  []string // what each has typed; "" once it is released
	wakes    []time.Time
	effects  []string // since the last comparison
	lastLook Look
}

func newWorld(t *testing.T, text string, person bool) *world {
	l, err := lessonfile.Parse("x.kv", text)
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, now: time.Unix(1, 0), cluster: Situation{Leader: "n1"}}
	for _, name := range []string{"n1", "n2", "n3"} {
		w.cluster[Node(name)] = ""
	}
	w.state = New(l.Bind(parse, nil), 0, person, w.now)
	return w
}

// send handles an event, which comes from a command unless typed is "". It fails if Next is not pure.
func (w *world) send(typed string, event Event) {
	in := Input{Event: event, Now: w.now, Paused: w.paused, Situation: maps.Clone(w.cluster)}
	if typed != "" {
		w.callers = append(w.callers, typed)
		in.Caller = len(w.callers)
	}
	before := fmt.Sprintf("%+v", w.state)
	state, effects := Next(w.state, in)
	if after := fmt.Sprintf("%+v", w.state); after != before {
		w.t.Fatalf("%T has changed the old state from\n%s\nto\n%s", event, before, after)
	}
	w.state = state
	for _, e := range effects {
		if wake, isWake := e.(Wake); isWake {
			w.wakes = append(w.wakes, w.now.Add(wake.After))
		} else {
			w.effects = append(w.effects, w.describe(e))
		}
	}
}

func (w *world) describe(effect Effect) string {
	switch e := effect.(type) {
	case Say:
		return "say " + e.Text
	case Show:
		if e.Conclusion != nil && !e.Conclusion.Right {
			return fmt.Sprint("show ", e.Visit.At+1, " without praise")
		}
		return fmt.Sprint("show ", e.Visit.At+1)
	case Release:
		typed := w.callers[e.Caller.(int)-1]
		w.callers[e.Caller.(int)-1] = ""
		if e.Err != nil {
			return "fail " + typed + ": " + e.Err.Error()
		}
		return "release " + typed
	case Look:
		w.lastLook = e
		if e.Delay > 0 {
			return fmt.Sprint("look after ", e.Delay)
		}
		return "look " + strings.TrimPrefix(e.Goals[0].Once, "expect ")
	case Recheck:
		return "recheck " + e.Instruction.Command
	case AskConsent:
		return "ask " + e.Reason
	case Replay:
		return fmt.Sprint("replay ", e.At+1)
	case Perform:
		return "perform " + e.Instruction.Command + map[bool]string{true: " strictly"}[e.Strict]
	case Await:
		return "await " + e.Instruction.Command + map[bool]string{true: " briefly"}[e.Optional]
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", effect), "judge.")
}

// happening is something that the person, the cluster or the clock does.
type happening func(*world)

// types runs a command from its beginning to its end.
func types(text string) happening {
	return func(w *world) { endsFromVisit(w.state.Current().Number, text)(w) }
}

// begins begins a command that changes the cluster.
func begins(text string) happening {
	return func(w *world) {
		action, _ := lessonfile.ParseAction(parse, text)
		w.send(text, CommandBegan{Command{Action: action, Text: text}})
	}
}

// endsFromVisit ends a command that began in a visit, and changes the cluster as that command would.
func endsFromVisit(visit int, text string) happening {
	return func(w *world) {
		c := Command{Text: text, Before: maps.Clone(w.cluster)}
		c.Action, _ = lessonfile.ParseAction(parse, text)
		for _, node := range c.Args {
			if c.Name == "kill" || c.Name == "start" {
				node = strings.Replace(node, "leader", c.Before[Leader], 1)
				w.cluster[Node(node)] = map[string]string{"kill": "killed"}[c.Name]
			}
		}
		if c.Name == "put" {
			c.Sent = []Write{{Keys: lessonfile.Only(c.Args[0]), Succeeded: true}}
		}
		w.send(text, CommandEnded{Command: c, Visit: visit})
	}
}

// failsFromVisit ends a command that began in a visit, and has changed nothing.
func failsFromVisit(visit int, text string) happening {
	return func(w *world) {
		c := Command{Text: text, Before: maps.Clone(w.cluster), Err: errFailed}
		c.Action, _ = lessonfile.ParseAction(parse, text)
		w.send(text, CommandEnded{Command: c, Visit: visit})
	}
}

func learn(word string) happening {
	return func(w *world) { w.send("learn "+word, Learn{Word: word, Person: w.state.person}) }
}

// waits lets time pass. Like the loop, it sends an event for each Wake that ends.
func waits(d time.Duration) happening {
	return func(w *world) {
		w.now = w.now.Add(d)
		if slices.ContainsFunc(w.wakes, w.now.Equal) {
			w.send("", TimePassed{})
		}
	}
}

func result(e Event) happening { return func(w *world) { w.send("", e) } }

// page compares what the page shows of the visit, such as its remark.
func page(part func(Visit) string) happening {
	return func(w *world) { w.effects = append(w.effects, "page "+part(w.state.Current())) }
}

var (
	errFailed = errors.New("failed")

	tick, met, unmet = result(TimePassed{}), result(Looked{Met: true}), result(Looked{})
	agrees, played   = result(Consented{}), result(Played{})
	remark, offPath  = page(func(v Visit) string { return v.Remark }), page(func(v Visit) string { return v.OffPath })
)

func replayed(w *world)  { w.send("", Replayed{Lesson: w.state.Lesson}) }
func breaks(w *world)    { w.send("", Looked{Broken: &w.lastLook.Rules[0]}) }
func pauses(w *world)    { w.paused = true }
func mistypes(w *world)  { w.send("typo", LineRefused{}) }
func wantsHint(w *world) { w.send("learn hint", HintAsked{}) }

// exchange is a happening, and the effects that have to follow, with " | " between them. Of an effect that ends in …,
// only the beginning counts.
type exchange struct {
	happens happening
	want    string
}

func (w *world) play(exchanges []exchange) {
	for i, e := range exchanges {
		w.effects = []string{}
		e.happens(w)
		matches := func(got, want string) bool {
			beginning, isCut := strings.CutSuffix(want, "…")
			return strings.TrimSpace(got) == want || (isCut && strings.HasPrefix(got, beginning))
		}
		want := slices.DeleteFunc(strings.Split(e.want, " | "), func(s string) bool { return s == "" })
		if !slices.EqualFunc(w.effects, want, matches) {
			w.t.Fatalf("exchange %d:\ngot  %s\nwant %s", i+1, strings.Join(w.effects, " | "), e.want)
		}
	}
}
