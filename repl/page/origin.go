package page

import (
	"context"
	"sync"

	"kv/repl/lessons"
	"kv/repl/lessons/fresh"
	"kv/repl/session"
)

// origin says how a new playground gets to where a line has led, if that line has replaced the cluster. Earlier lines
// have no effect any more, so a link to the commands so far begins here.
type origin struct {
	// Lesson is the place or the name of the lesson to start at Step; "" for none.
	Lesson string `json:"lesson"`
	Step   int    `json:"step"`
	// IsOwn is set in place of Lesson if the lesson is from a file.
	IsOwn bool `json:"is_own"`
	// Commands are to be run then.
	Commands []string `json:"commands"`
}

// originFinder follows the commands of one line.
type originFinder struct {
	mu    sync.Mutex
	found *origin // guarded by mu; nil until a command has replaced the cluster
}

type nestedKey struct{}

// Observe implements session.Observer. It leaves out the commands that other commands run.
func (f *originFinder) Observe(ctx context.Context, c *session.Command) context.Context {
	if ctx.Value(nestedKey{}) != nil {
		return ctx
	}
	ctx, replaced := fresh.Watch(ctx)
	c.OnEnd(func(session.Result) {
		f.mu.Lock()
		defer f.mu.Unlock()
		// A step of a lesson may ask for a new cluster, and the later steps still need the lesson.
		beginsAnew := replaced.Load() && (c.Parsed.Name == "learn" || lessons.ProgressOf(c.Env.State) == nil)
		switch {
		case beginsAnew:
			f.found = originAfter(c)
		case f.found != nil:
			f.found.Commands = append(f.found.Commands, c.Text)
		}
	})
	return context.WithValue(ctx, nestedKey{}, true)
}

func (f *originFinder) origin() *origin {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.found
}

// originAfter returns the origin for a command that has replaced the cluster. What `learn next` or `learn back` does
// depends on earlier commands, so the step that it has reached takes its place.
func originAfter(c *session.Command) *origin {
	if c.Parsed.Name != "learn" {
		return &origin{Commands: []string{c.Text}}
	}
	o := &origin{Commands: []string{}}
	if p := lessons.ProgressOf(c.Env.State); p != nil {
		o.Lesson, o.Step, o.IsOwn = p.Place, min(p.Step, p.Steps), p.Number == 0
		if p.Challenge { // its place is only a chapter
			o.Lesson = p.Name
		}
		if p.Done {
			o.Commands = append(o.Commands, "learn skip")
		}
	}
	return o
}
