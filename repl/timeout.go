package repl

import (
	"context"
	"slices"
	"strings"

	"kv/repl/builtin/cluster"
	"kv/repl/builtin/trace"
	"kv/repl/command"
	"kv/repl/session"
)

// ownTimeKey marks the context of `expect … within`, whose commands keep their time.
type ownTimeKey struct{}

// limitOutage ends a command about the cluster at its -timeout if no majority is reachable. The timeout of the client
// bounds only one request, but such a command may send several, and some requests have more time.
func limitOutage(ctx context.Context, c *session.Command) context.Context {
	if !c.Runs() || c.Env.Client == nil || ctx.Value(ownTimeKey{}) != nil {
		return ctx
	}
	if c.Parsed.Name == "expect" && slices.Contains(strings.Fields(c.Text), "within") {
		return context.WithValue(ctx, ownTimeKey{}, true)
	}
	timeout, isGiven := c.Env.Client.Timeout()
	if !isGiven || !endsAtTimeout(c.Parsed) {
		return ctx
	}
	ctx, stop := c.Env.Client.LimitOutage(ctx, timeout)
	c.OnEnd(func(session.Result) { stop() })
	return ctx
}

// endsAtTimeout reports whether a command gets the limit. The limit can err; see Client.LimitOutage. So it is not for
// commands that may work for long or wait for input, such as those on keys. Each of their requests has its own timeout.
func endsAtTimeout(p *command.Parsed) bool {
	writesMany := p.Name == "ping" && p.Flags["write"] != "" && p.Flags["n"] != ""
	needsNoMajority := p.Name == "snapshot" || p.Flags["follow"] != ""
	if writesMany || needsNoMajority {
		return false
	}
	isNamed := func(c *command.Command) bool { return c.Name == p.Name }
	return slices.ContainsFunc(slices.Concat(cluster.Commands, trace.Commands), isNamed)
}
