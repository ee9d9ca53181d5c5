package repl

import (
	"context"
	"strings"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/background"
	"kv/repl/condition"
	"kv/repl/lessons/fresh"
)

// isReset reports whether a playground's Reset has replaced one cluster by another. It keeps the first half of the ID.
func isReset(before, now condition.Condition) bool {
	half := before.ClusterID[:len(before.ClusterID)/2]
	return now.ClusterName == playground.ClusterName && now.ClusterID != before.ClusterID &&
		half != "" && strings.HasPrefix(now.ClusterID, half)
}

// rejoin moves the shell to the fresh cluster that a lesson or `arrange` has begun in another process, and reports
// whether there is one. Any other cluster at these ports, even that of another playground, may be there by mistake, and
// is not followed.
func (p *prompt) rejoin(ctx context.Context) bool {
	env := p.session.Env
	if env.Playground != nil || p.reached.ClusterName != playground.ClusterName {
		return false
	}
	probe, err := client.Dial(p.cluster.Client.Addresses())
	if err != nil {
		return false
	}
	defer probe.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	h, err := probe.Health(ctx)
	next := condition.Condition{ClusterName: h.ClusterName, ClusterID: h.ClusterID}
	if err != nil || !isReset(p.reached, next) {
		return false
	}
	env.State.Watches.End(background.WatchReplaced)
	_, _ = p.session.Ask(ctx, "load stop") // fails if none is running
	p.cluster.Client.Reconnect()
	fresh.Forget(env)
	p.reached = next
	if env.Audience.Interactive() {
		env.Above("The playground has begun a fresh cluster. This shell goes on with that one.\n")
	}
	return true
}
