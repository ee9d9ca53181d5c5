package repl

import (
	"context"
	"slices"
	"strings"

	"kv/repl/cluster"
	"kv/repl/command"
	"kv/repl/internal/session/observe"
	"kv/repl/keys"
	"kv/repl/trace"
	"kv/repl/users"
)

// outageLimit ends a command at its -timeout if no majority is reachable. The timeout of the client bounds only one
// request, but a command may send several, and some requests have more time.
type outageLimit struct{}

// ownTimeKey marks the context of `expect … within`, whose commands keep their time.
type ownTimeKey struct{}

// Observe implements observe.Observer.
func (*outageLimit) Observe(ctx context.Context, c *observe.Command) context.Context {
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
	c.OnEnd(func(observe.Result) { stop() })
	return ctx
}

// endsAtTimeout reports whether a command waits only for the cluster, and is not meant to outlast an outage. A stale
// read needs no majority: `backup -stale` saves the keys during an outage, however long that takes.
func endsAtTimeout(p *command.Parsed) bool {
	hasOwnTime := slices.Contains([]string{"lock", "watch", "edit"}, p.Name) || p.Flags["follow"] != ""
	if hasOwnTime || p.Flags["stale"] != "" {
		return false
	}
	isNamed := func(c *command.Command) bool { return c.Name == p.Name }
	return slices.ContainsFunc(slices.Concat(keys.Commands, cluster.Commands, users.Commands, trace.Commands), isNamed)
}
