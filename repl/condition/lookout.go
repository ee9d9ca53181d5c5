package condition

import (
	"context"
	"sync"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/repl/command"
)

const (
	// answerWait bounds the wait for one answer of a member, and examineWait does so for Examine.
	answerWait, examineWait = time.Second, 2 * time.Second
	// lastChance is how long a member that the leader does not reach still gets to answer this client.
	lastChance = 250 * time.Millisecond
	// A leader counts a member as reachable for a second after their last contact. Look waits up to verdictWait until
	// it is clear whether the leader still reaches a member that this client does not, and asks each verdictPoll.
	verdictWait, verdictPoll = 1500 * time.Millisecond, 100 * time.Millisecond
)

// Lookout collects the facts about the cluster of a session. It remembers the members, and so can name them when none
// of them answers. Its methods are safe for concurrent use.
type Lookout struct {
	said said

	mu       sync.Mutex // guards all below
	members  client.Membership
	last     *Condition // nil before the first look
	lookedAt time.Time  // when the look for last ended
	epoch    int        // counts the calls of Forget, so that a look at a former cluster is not kept
}

// In returns the Lookout of a session.
func In(env *command.Env) *Lookout { return env.State.Lookout.Get[Lookout]() }

// Forget drops all that a session has seen of its cluster, and has said about it.
func Forget(env *command.Env) {
	TakeSaid(env)
	l := In(env)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.members, l.last, l.lookedAt = client.Membership{}, nil, time.Time{}
	l.epoch++
}

// Recent returns the condition of a look that has ended at most maxAge ago, if there is one.
func (l *Lookout) Recent(maxAge time.Duration) (_ Condition, found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last == nil {
		return Condition{}, false
	}
	return *l.last, time.Since(l.lookedAt) <= maxAge
}

// Look asks the members, and returns the condition of the cluster. It takes a few milliseconds if all members answer,
// and otherwise up to about three seconds. The error says why no member has answered; the condition is valid even then.
func (l *Lookout) Look(ctx context.Context, env *command.Env) (Condition, error) {
	return l.Follow(ctx, env, nil)
}

// Glance is Look for a caller that only needs the leader and the majority. Once those are certain, it hardly waits for
// the other members.
func (l *Lookout) Glance(ctx context.Context, env *command.Env) (Condition, error) {
	return l.look(ctx, &survey{env: env, hurried: true})
}

// Follow is Look for a caller that shows the cluster live. It passes the facts to found as soon as it has any,
// and again whenever it has asked for the leader's verdict.
func (l *Lookout) Follow(ctx context.Context, env *command.Env, found func(Facts)) (Condition, error) {
	return l.look(ctx, &survey{env: env, found: found})
}

// Examine returns the facts for a command that reports on each member. Unlike Look, it waits for the cluster as any
// request does, and then for each member, even for one that is known to be down. again asks those that have answered
// once more. An error means that no member has listed the others.
func (l *Lookout) Examine(ctx context.Context, env *command.Env) (f Facts, again func() Facts, err error) {
	s := &survey{env: env, waitsForAll: true, listing: listing{askedAt: time.Now()}}
	s.list, err = env.Client.Members(ctx)
	if err != nil {
		return Facts{}, nil, err
	}
	env.Client.Resolve(ctx)
	f, _ = l.collect(ctx, s)
	return f, func() Facts { return s.askAgain(ctx) }, nil
}

// collect carries out a survey. It also returns the epoch in which the survey has begun.
func (l *Lookout) collect(ctx context.Context, s *survey) (f Facts, epoch int) {
	l.mu.Lock()
	members := l.members
	s.before, epoch = l.last, l.epoch
	l.mu.Unlock()

	f = s.askAll(ctx, members)
	for s.needsVerdict(f) && time.Since(s.asked) < verdictWait && wait.Sleep(ctx, verdictPoll) {
		f = s.askAgain(ctx)
	}
	return f, epoch
}

// look carries out a survey, and remembers the result.
func (l *Lookout) look(ctx context.Context, s *survey) (Condition, error) {
	f, epoch := l.collect(client.ObserveWaits(ctx, nil), s) // nobody waits for these requests
	c := Assess(f)
	if ctx.Err() != nil {
		return c, ctx.Err()
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if epoch == l.epoch {
		l.members = s.members
	}
	if epoch == l.epoch && !s.hurried {
		l.last, l.lookedAt = &c, time.Now()
	}
	if c.Outlook() == NoAnswer {
		return c, s.err
	}
	return c, nil
}
