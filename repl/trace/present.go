package trace

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/proto/words"
	"kv/repl/command"
	"kv/repl/internal/condition"
	"kv/repl/internal/lastwrite"
	"kv/repl/internal/links"
	"kv/repl/print"
)

// A write is worth a sentence if it has taken slowWrite, and has ended at most recentWrite ago.
const slowWrite, recentWrite = 100 * time.Millisecond, 5 * time.Minute

// describePresent returns the paragraph with which `why` begins for a person. It is "" for the zero condition.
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
		sentences = []string{c.Leader + " leads, and all members answer."}
	case env.Playground == nil && hasBrokenLink(ctx, env, c):
		sentences = []string{c.Leader + " leads, but not all members reach each other. `health` names the links."}
	case ctx.Err() != nil: // a check of the links that was interrupted proves nothing
		return ""
	default:
		sentences = []string{"All is well: " + c.Leader + " leads, and all members answer."}
	}
	return "Now: " + print.Visible(strings.Join(append(sentences, remarks...), " "))
}

// hasBrokenLink reports whether a member fails to reach another one. The condition shows only the leader's links.
func hasBrokenLink(ctx context.Context, env *command.Env, c condition.Condition) bool {
	names := condition.Names(c.Members)
	return slices.ContainsFunc(links.Check(ctx, env.Client, names, names), links.Link.Failed)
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
	w, failed := lastwrite.Of(env), env.State.FailedWrite.Load()
	if w == nil || (failed != nil && failed.Ended.After(w.Ended)) {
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
