package chaos

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"kv/repl/command"
)

// roundLength is the time after which Inject repairs what the end of a fault has left broken.
const roundLength = 20 * time.Second

// Inject injects the faults of `chaos` into the playground of env until ctx ends, without a load and without checks.
// The same seed gives the same faults. Those that are active at the end stay.
func Inject(ctx context.Context, env *command.Env, seed uint64) error {
	r := &run{cluster: env.Playground, client: env.Client, emit: func(any) {}, length: roundLength}
	r.kinds = slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.clients })
	r.cluster.Reseed(seed)
	_, _ = r.members(ctx) // without a leader, heal reports that after the first round
	for seeds := rand.New(rand.NewPCG(seed, 0)); ; {
		r.began, r.steps = time.Now(), plan(seeds.Uint64(), r.kinds, r.cluster.Names(), r.length)
		_ = r.carryOut(ctx) // the program under test may have stopped a node, too
		if ctx.Err() != nil {
			return nil
		}
		if err := r.heal(ctx); err != nil && ctx.Err() == nil {
			return errors.Join(errors.New("chaos has stopped"), err)
		}
	}
}

// note records a fault of Inject that is injected through the client, where the playground does not see it.
func (r *run) note(fault string) {
	if r.clients == nil {
		r.cluster.Mark(fault)
	}
}
