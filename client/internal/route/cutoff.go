package route

import (
	"context"
	"sync"
	"time"

	"kv/internal/wait"
)

// lastChance is the time that a read gets after its Cutoff has been reached. It lets the members that run answer,
// also from another continent.
const lastChance = time.Second

// Cutoff ends the requests of a context early, as if their time were over. It is safe for concurrent use.
type Cutoff struct {
	reached context.Context
	// Reach ends the requests that are under way. A read that has only just begun still gets lastChance.
	Reach func()

	mu sync.Mutex
	// answers has true for each member that has answered a request, and false for one that has only let requests for
	// its own state run into the Cutoff. The name "" stands for any member.
	answers map[string]bool // guarded by mu
}

// cutoffKey has a Router, because the same context may also be used for another cluster.
type cutoffKey struct{ router *Router }

// WithCutoff returns a context whose requests to this Router have a Cutoff.
func (r *Router) WithCutoff(ctx context.Context) (context.Context, *Cutoff) {
	c := &Cutoff{answers: make(map[string]bool)}
	c.reached, c.Reach = context.WithCancel(context.Background())
	return context.WithValue(ctx, cutoffKey{r}, c), c
}

// Answered reports whether any request has succeeded.
func (c *Cutoff) Answered() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answers[""]
}

// untilCutoff returns the context for a request. The caller must call ended with the result.
func (r *Router) untilCutoff(ctx context.Context, q *request) (_ context.Context, ended func(error)) {
	c, found := ctx.Value(cutoffKey{r}).(*Cutoff)
	if !found {
		return ctx, func(error) {}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	earliest := time.Now().Add(lastChance)
	if answers, isKnown := c.answers[q.At]; (isKnown && !answers) || q.Kind != Read {
		earliest = time.Now() // a frozen member gets its last chance only once, and a write has none
	}
	running, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.reached, func() {
		wait.Sleep(running, time.Until(earliest))
		cancel()
	})
	return expiring{ctx, running}, func(err error) {
		defer cancel()
		stop()
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case err == nil:
			c.answers[""], c.answers[q.At] = true, true
		case running.Err() != nil && q.At != "" && !q.mayBeForwarded() && !c.answers[q.At]:
			c.answers[q.At] = false
		}
	}
}

// expiring is a context that ends with running, which is its child. It reports the cancellation of running as a
// timeout. A real deadline would not do: it is not known in advance, and it would replace the client's timeout.
type expiring struct {
	context.Context
	running context.Context
}

// Done implements context.Context.
func (e expiring) Done() <-chan struct{} { return e.running.Done() }

// Err implements context.Context.
func (e expiring) Err() error {
	if e.running.Err() == nil {
		return nil
	}
	if err := e.Context.Err(); err != nil {
		return err
	}
	return context.DeadlineExceeded
}
