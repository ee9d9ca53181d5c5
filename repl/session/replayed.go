package session

import "context"

// Replayed is a command of a step that a lesson runs unseen, in place of the person, on its way to a later step.
type Replayed struct {
	// Step is the same for all commands of one step, and differs between steps.
	Step    int
	Command string
}

type replayedKey struct{}

// Replaying returns the context for such a command.
func Replaying(ctx context.Context, r Replayed) context.Context {
	return context.WithValue(ctx, replayedKey{}, r)
}

// ReplayedIn returns the command that was given to Replaying, if there is one.
func ReplayedIn(ctx context.Context) (Replayed, bool) {
	r, ok := ctx.Value(replayedKey{}).(Replayed)
	return r, ok
}
