package lessons

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/internal/observe"
)

// deed is a command that was run during a lesson, and what it has done.
type deed struct {
	action
	text string       // as it was written
	env  *command.Env // of its session, which has its own variables
	err  error
	sent []write
	late bool // it was typed ahead, and is judged after its shell has gone on
	// before and after are the situations around a command that changes the cluster; nil for other commands.
	before, after situation
}

// isAbout reports whether a deed is the command of an instruction, however it has ended.
func (d *deed) isAbout(in instruction) bool {
	wanted := in.action
	if strings.Contains(in.command, "$") {
		wanted, _ = parseAction(d.env, in.command) // without the variable, the person cannot have typed it
	}
	return d.fulfils(wanted)
}

// does reports whether a deed is the command of an instruction, and has succeeded or failed as it should.
func (d *deed) does(in instruction) bool { return in.allows(d.err) && d.isAbout(in) }

// doesPartOf reports whether a deed has done a command for several nodes, such as `kill n1 n2`, for some of them.
func (d *deed) doesPartOf(in instruction) bool {
	isOther := func(node string) bool { return !slices.Contains(in.action.Args, node) }
	return d.err == nil && d.Name == in.action.Name && d.Name != "" && d.Command.Args == "NODE…" && !in.expects &&
		!slices.ContainsFunc(d.Args, isOther)
}

// Observe notes what a command does, and lets the current step judge it. After a line that is no command, it reminds
// the person of the step.
func (c *course) Observe(ctx context.Context, o *observe.Command) context.Context {
	switch {
	case o.Asked:
	case o.Parsed == nil:
		o.AfterEnd(func(r observe.Result) {
			if t := c.current(); t != nil && r.Err != nil {
				t.tell(t.task.reminder())
			}
		})
	case o.Runs() && o.Parsed.Name != "learn" && !o.Parsed.Command.RunsScript: // these run commands that are observed
		ctx = c.follow(ctx, o)
	}
	if see, isTapped := ctx.Value(tapKey{}).(tap); isTapped {
		o.OnRequest(see.request)
	}
	return ctx
}

// follow returns the context for a command that may be a deed of the current step.
func (c *course) follow(ctx context.Context, o *observe.Command) context.Context {
	d := &deed{text: o.Text, env: o.Env}
	d.action, _ = actionOf(o.Env, o.Parsed) // the command reports that error
	t := c.current()
	if t != nil && d.changes() {
		d.before = situationOf(ctx, o.Env)
	}
	tapped, sent := collectWrites(ctx)
	o.AfterEnd(func(r observe.Result) {
		d.err, d.sent = r.Err, sent()
		if r.Declined || errors.Is(r.Err, command.ErrDeclined) {
			return
		}
		c.noteKeys(d, t)
		if t == nil {
			return
		}
		ctx := context.WithoutCancel(ctx) // a write that Ctrl-C has ended may do its step
		if d.changes() {
			d.after = situationOf(ctx, o.Env)
		}
		t.take(ctx, d)
	})
	return tapped
}

// tap is shown each request for keys of the commands in a context, in place of the tap of an outer context. The
// function that it returns is called if the request succeeds. Neither may block.
type tap func(*kvv1.Call) (succeeded func())

type tapKey struct{}

func withTap(ctx context.Context, see tap) context.Context {
	return context.WithValue(ctx, tapKey{}, see)
}

// request is an observe.RequestObserver.
func (see tap) request(call *kvv1.Call) func(string, bool) {
	onSuccess := see(call)
	return func(_ string, succeeded bool) {
		if succeeded {
			onSuccess()
		}
	}
}

// collectWrites returns a context for a command, and a function that returns what it has sent. What the command leaves
// running, such as a load, is not collected after that.
func collectWrites(ctx context.Context) (_ context.Context, end func() []write) {
	var mu sync.Mutex
	var all []write
	ended := false
	see := func(call *kvv1.Call) func() {
		mu.Lock()
		defer mu.Unlock()
		from := len(all)
		if !ended {
			all = append(all, writesIn(call)...)
		}
		to := len(all)
		return func() {
			mu.Lock()
			defer mu.Unlock()
			for i := from; i < to && !ended; i++ {
				all[i].succeeded = true
			}
		}
	}
	return withTap(ctx, see), func() []write {
		mu.Lock()
		defer mu.Unlock()
		ended = true
		return all
	}
}

// noteKeys notes whose keys a deed has written. They are the lesson's if it has a command with these arguments.
func (c *course) noteKeys(d *deed, t *turn) {
	if len(d.sent) == 0 {
		return
	}
	same := func(in instruction) bool {
		return d.isAbout(in) || (d.Name == in.action.Name && slices.Equal(d.Args, in.action.Args))
	}
	asks := func(s step) bool { return slices.ContainsFunc(s.script, same) }
	c.keys.note(d.sent, t != nil && slices.ContainsFunc(t.lesson.steps, asks))
}

// sleep returns after d, or when ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
