package page

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"sync"

	"kv/repl/session"

	"kv/repl/print"
)

// recap keeps the answers of the last step that a lesson has played unseen, as it does for `learn back` or for a link
// to a step. The text of the next step speaks of these answers, so the page prints them.
type recap struct {
	mu      sync.Mutex
	answers []replayedAnswer // guarded by mu
}

type replayedAnswer struct {
	session.Replayed
	session.Result
}

// Observe implements session.Observer.
func (r *recap) Observe(ctx context.Context, c *session.Command) context.Context {
	replayed, isReplayed := session.ReplayedIn(ctx)
	switch {
	case !c.Asked: // the person sees this answer, and it is the newer one
		r.mu.Lock()
		defer r.mu.Unlock()
		r.answers = nil
	case isReplayed && c.Runs() && c.Parsed.Name != "expect": // the command inside of it is observed, too
		c.OnEnd(func(result session.Result) { r.keep(replayedAnswer{replayed, result}) })
	}
	return ctx
}

// keep adds an answer. It replaces those of earlier steps, and an earlier answer to the same command.
func (r *recap) keep(a replayedAnswer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isOutdated := func(old replayedAnswer) bool { return old.Step != a.Step || old.Command == a.Command }
	r.answers = append(slices.DeleteFunc(r.answers, isOutdated), a)
}

// print writes each command with its answer, as `learn skip` does.
func (r *recap) print(w io.Writer, columns int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := print.Printer{Out: w, Format: print.Table, Terminal: true, Size: func() (int, int) { return columns, 0 }}
	for _, a := range r.answers {
		// A stream, such as that of `watch`, can be read only while its command runs.
		isStream := reflect.ValueOf(a.Answer).Kind() == reflect.Func
		if isStream || errors.Is(a.Err, context.Canceled) {
			continue
		}
		fmt.Fprintf(w, "> %s\n", a.Command)
		if a.Err == nil || print.IsList(a.Answer) { // `check` prints its proof beside its verdict
			_ = p.Value(a.Answer, 0) // the browser may be gone
		}
		if a.Err != nil {
			p.Error(a.Err, "")
		}
	}
}
