package repl

import (
	"context"

	"kv/client"
)

// playgroundName is the name of the cluster of every playground.
const playgroundName = "playground"

// rejoin moves the shell to the playground that has taken the ports of its own, as each lesson in another process makes
// one do. It reports whether there is one. Any other cluster may have been replaced by mistake, so it is not followed.
func (p *prompt) rejoin(ctx context.Context) bool {
	env := p.session.Env
	if env.Playground != nil || p.reached.ClusterName != playgroundName {
		return false
	}
	probe, err := client.Dial(p.cluster.Client.Addresses())
	if err != nil {
		return false
	}
	defer probe.Close()
	ctx, cancel := context.WithTimeout(ctx, healthWait)
	defer cancel()
	h, err := probe.Health(ctx)
	if err != nil || h.ClusterName != playgroundName || h.ClusterID == p.reached.ClusterID {
		return false
	}
	_, _ = p.session.Ask(ctx, "load stop") // fails if none is running
	p.cluster.Client.Reconnect()
	env.History.Reset()
	env.State.FailedWrite.Store(nil)
	p.reached, p.lags = h, lags{}
	return true
}
