package fresh

import (
	"sync/atomic"
	"time"

	"kv/node/playground"
	"kv/repl/command"
)

// Beginning describes the cluster of a playground before a person has done anything to it.
type Beginning struct {
	// Time is when Replace had started all nodes; zero for the playground's first cluster.
	Time  time.Time
	Nodes []string
}

// lastBeginning is a value of a command.State.
type lastBeginning struct{ atomic.Pointer[Beginning] }

// BeginningOf returns how the present cluster has begun. For the playground's first cluster, it has the nodes at the
// first call.
func BeginningOf(env *command.Env) Beginning {
	last := command.Of[lastBeginning](env.State)
	if last.Load() == nil {
		last.CompareAndSwap(nil, &Beginning{Nodes: nodesOf(env.Playground)})
	}
	return *last.Load()
}

func noteBeginning(env *command.Env) {
	command.Of[lastBeginning](env.State).Store(&Beginning{Time: time.Now(), Nodes: nodesOf(env.Playground)})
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
