package condition

import (
	"context"
	"sync"
	"time"

	"kv/client"
	"kv/repl/command"
)

const (
	// answerWait bounds the wait for one answer of a member.
	answerWait = time.Second
	// lastChance is how long a member that the leader does not reach still gets to answer this client.
	lastChance = 250 * time.Millisecond
	// A leader counts a member as reachable for a second after their last contact. Look waits up to verdictWait until
	// it is clear whether the leader still reaches a member that this client does not, and asks each verdictPoll.
	verdictWait, verdictPoll = 1500 * time.Millisecond, 100 * time.Millisecond
)

// Lookout collects the facts about the cluster of a session. It remembers the members, and so can name them when none
// of them answers. Its methods are safe for concurrent use.
type Lookout struct {
	mu       sync.Mutex // guards all below
	members  client.Membership
	last     *Condition // nil before the first look
	lookedAt time.Time  // when the look for last ended
	epoch    int        // counts the calls of Forget, so that a look at a former cluster is not kept
}

// In returns the Lookout of a session.
func In(env *command.Env) *Lookout { return command.Of[Lookout](env.State) }

// Forget drops all that a session has seen of its cluster, and has said about it.
func Forget(env *command.Env) {
	TakeSaid(env)
	l := In(env)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.members, l.last, l.lookedAt = client.Membership{}, nil, time.Time{}
	l.epoch++
}

// Complete returns a list of members that has just arrived, with what the Lookout knows better.
func (l *Lookout) Complete(list client.Membership) client.Membership {
	l.mu.Lock()
	defer l.mu.Unlock()
	return newer(l.members, list)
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
	return l.look(ctx, &survey{env: env})
}

// Glance is Look for a caller that only needs the leader and the majority. Once those are certain, it hardly waits for
// the other members.
func (l *Lookout) Glance(ctx context.Context, env *command.Env) (Condition, error) {
	return l.look(ctx, &survey{env: env, hurried: true})
}

func (l *Lookout) look(ctx context.Context, s *survey) (Condition, error) {
	s.faults = FaultsOf(s.env.Playground) // it waits for a node that starts or stops, so l.mu must not be held
	l.mu.Lock()
	members, before, epoch := l.members, l.last, l.epoch
	l.mu.Unlock()

	ctx = client.ObserveWaits(ctx, nil) // nobody waits for these requests
	s.askAll(ctx, members)
	asked := time.Now()
	f := s.facts(ctx, before, asked)
	Settle(ctx, func() bool { return s.needsVerdict(f) }, func() {
		s.askAgain(ctx)
		f = s.facts(ctx, before, asked)
	})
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
