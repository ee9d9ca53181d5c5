package trace

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// A write is worth a sentence if it has taken slowWrite, and has ended at most recentWrite ago.
const slowWrite, recentWrite = 100 * time.Millisecond, 5 * time.Minute

// recentChange is how long an election or a failed write is the latest news outside a playground.
const recentChange = time.Minute

// isLatestNews reports whether nothing has been broken since a time. Only a playground records what is done to it. A
// hold breaks nothing: it is how the page pauses.
func isLatestNews(env *command.Env, r record, at time.Time) bool {
	if env.Playground == nil {
		return r.now.Sub(at) < recentChange
	}
	return !slices.ContainsFunc(r.events, func(e client.Event) bool {
		isFault := e.Kind == kvv1.Event_KIND_FAULT_BEGAN && e.Fault != nil && e.Fault.Kind != fault.Hold
		return e.Time.After(at) && (isFault || takesDown(e))
	})
}

// describePresent returns the paragraph about the present that `why` has for a person. It is "" for the zero condition.
func describePresent(ctx context.Context, env *command.Env, c condition.Condition) string {
	if len(c.Members) == 0 {
		return ""
	}
	sentences, remarks := c.Sentences(), activeFaults(env)
	if c.Outlook() > condition.NoLeader { // `explain` needs a leader
		remarks = append(remarks, lastSlowWrite(env)...)
	}
	switch {
	case len(sentences) > 0:
	case c.Outlook() != condition.Writable:
		return ""
	case len(remarks) > 0:
		sentences = []string{allAnswer(c)}
	case env.Playground == nil:
		sentences = []string{describeLinks(ctx, env, c)}
	default:
		sentences = []string{"All is well: " + allAnswer(c)}
	}
	return "Now: " + print.Visible(strings.Join(append(sentences, remarks...), " "))
}

func allAnswer(c condition.Condition) string { return c.Leader + " leads, and all members answer." }

// describeLinks has the members of a writable cluster try each other, because the condition shows only the leader's
// links. All is well only if each link has worked. Links stay unknown after Ctrl-C.
func describeLinks(ctx context.Context, env *command.Env, c condition.Condition) string {
	names := condition.Names(c.Members)
	tried := cluster.CheckLinks(ctx, env, names, names)
	switch {
	case slices.ContainsFunc(tried, cluster.Link.Failed):
		return c.Leader + " leads, but not all members reach each other. `health` names the links."
	case cluster.LinkedGroup(names, len(names), tried.Work) == nil:
		return allAnswer(c)
	}
	return "All is well: " + allAnswer(c)
}

// activeFaults returns a sentence that names the faults of a playground, if it has any.
func activeFaults(env *command.Env) []string {
	if env.Playground == nil {
		return nil
	}
	var faults []string
	for _, f := range env.Playground.Faults() {
		faults = append(faults, "`"+f.String()+"`")
	}
	switch len(faults) {
	case 0:
		return nil
	case 1:
		return []string{"The fault " + faults[0] + " is active."}
	}
	return []string{"The faults " + words.List(faults) + " are active."}
}

// lastSlowWrite returns sentences about the last write of the session, if it has succeeded, but slowly.
func lastSlowWrite(env *command.Env) []string {
	w, failed := env.State.LastWrite.Load(), env.State.FailedWrite.Load()
	if w == nil || w.Held || (failed != nil && failed.Ended.After(w.Ended)) {
		return nil
	}
	took := w.Ended.Sub(w.Began)
	if took < slowWrite || time.Since(w.Ended) > recentWrite {
		return nil
	}
	return []string{
		fmt.Sprintf("Your last %s took %v.", w.Command, print.Duration(took)),
		"`explain KEY VALUE` writes a key, and shows where the time goes.",
	}
}
