package fresh

import (
	"time"

	"kv/node/playground"
	"kv/repl/command"
)

// BeginningOf returns how the present cluster has begun. For the playground's first cluster, it has the nodes at the
// first call.
func BeginningOf(env *command.Env) command.Beginning {
	last := &env.State.Beginning
	if last.Load() == nil {
		last.CompareAndSwap(nil, &command.Beginning{Nodes: nodesOf(env.Playground)})
	}
	return *last.Load()
}

func noteBeginning(env *command.Env) {
	env.State.Beginning.Store(&command.Beginning{Time: time.Now(), Nodes: nodesOf(env.Playground)})
}

// nodesOf returns the nodes that have data. p may be nil.
func nodesOf(p *playground.Cluster) []string {
	names := []string{}
	if p == nil {
		return names
	}
	for _, n := range p.Nodes() {
		if n.State != playground.Wiped {
			names = append(names, n.Name)
		}
	}
	return names
}
