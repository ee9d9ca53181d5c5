// Package fresh replaces the cluster of a playground in a running session, for a lesson or for `arrange`. It asks
// before keys of the user are lost, and makes the session forget the old cluster.
package fresh

import (
	"context"
	"sync/atomic"

	"kv/client"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/lab"
	"kv/repl/session"
)

// MayReplace reports whether the cluster may be replaced, and changes nothing. It asks a person if that deletes keys of
// theirs, or if that is not known. why is the sentence before the question. unsure is not nil if the nodes may lack
// some keys.
func MayReplace(ctx context.Context, env *command.Env, why string, unsure error) bool {
	if !env.Audience.IsAsked() {
		return true
	}
	confirmed, _ := session.ConfirmCurrent(env, func() (string, error) { // the caller sees the error of ctx itself
		own, err := OwnersOf(env).UsersKeys(ctx, env, client.Prefix(""))
		switch {
		case ctx.Err() != nil:
			return "", ctx.Err()
		case len(own) > 0:
			return why + " Delete your keys (" + NameKeys(own) + ")?", nil
		case err != nil || unsure != nil:
			return why + " This one does not answer, so it may have keys of yours. Delete its keys?", nil
		}
		return "", nil
	})
	return confirmed
}

// CalmDown ends all faults, and what the session runs in the background. From then on, env has the session's own
// client.
func CalmDown(ctx context.Context, env *command.Env) {
	motion := lab.MotionOf(env)
	env.Client = motion.Original(env.Client)
	motion.Close()
	_, _ = env.Playground.Heal()     // the clients of a load wait for their last answers
	_, _ = env.Ask(ctx, "load stop") // fails if none is running
}

type watchKey struct{}

// Watch returns a context for a command, and a flag that is set once this command has replaced the cluster.
func Watch(ctx context.Context) (_ context.Context, replaced *atomic.Bool) {
	replaced = new(atomic.Bool)
	return context.WithValue(ctx, watchKey{}, replaced), replaced
}

// Replace calls replace, which gives the playground another cluster, and moves the session to that cluster.
func Replace(ctx context.Context, env *command.Env, replace func() error) error {
	defer env.State.Preparations.Begin()()
	CalmDown(ctx, env)
	err := replace()
	noteBeginning(env)
	lab.BallotsOf(env).Follow(env.Playground)
	if replaced, isWatched := ctx.Value(watchKey{}).(*atomic.Bool); isWatched && err == nil {
		replaced.Store(true)
	}
	env.Client.Reconnect()
	Forget(env)
	return err
}

// Forget drops what a session remembers of its cluster. Whatever moves a session to another cluster calls it.
func Forget(env *command.Env) {
	env.History.Reset()
	env.State.FailedWrite.Store(nil)
	OwnersOf(env).forget()
	env.State.LastWrite.Store(nil)
	condition.Forget(env)
}
