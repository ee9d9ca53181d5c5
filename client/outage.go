package client

import (
	"context"
	"sync"
	"time"

	"kv/client/internal/route"
	"kv/internal/quorum"
	"kv/internal/wait"
)

// lateVerdict is how long the members may need to notice a failure. Until then, a leader counts on a frozen follower,
// and the follower of a frozen leader does not list the voters.
const lateVerdict = 3 * time.Second

// Timeout returns the time of a call whose context has no deadline, and whether WithTimeout has set it.
func (c *Client) Timeout() (d time.Duration, isSet bool) { return c.cfg.Timeout, c.cfg.TimeoutGiven }

// LimitOutage returns a context for a task of several calls, such as a command of the shell. If no majority of the
// voters is reachable when d has passed, the calls that are under way time out. Later reads get 1 s, in which the
// members that run can still report their state. With a majority, each call keeps its time.
//
// LimitOutage judges by what this client sees, from shortly before d until 3 s after it, and never takes its verdict
// back. So it errs if the outage ends soon, or if an election runs while the client reaches only a minority, as through
// a tunnel to one member. All later writes then fail, although the cluster works. It also counts the time in which the
// task waits for something else. Do not use it for a task that must not stop half done, such as an import.
//
// The caller must call stop when the task has ended. That does not end the context.
func (c *Client) LimitOutage(ctx context.Context, d time.Duration) (_ context.Context, stop func()) {
	limited, cutoff := c.router.WithCutoff(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { c.watchMajority(ObserveWaits(ctx, nil), d, cutoff) })
	return limited, func() {
		cancel()
		watching.Wait()
	}
}

// watchMajority reaches a cutoff if there is no majority after d. A task that ends well before d causes no request.
func (c *Client) watchMajority(ctx context.Context, d time.Duration, cutoff *route.Cutoff) {
	round, last := min(d/2, healthTimeout), time.Now().Add(d+lateVerdict)
	wait.Sleep(ctx, d-round)
	for ctx.Err() == nil && time.Now().Before(last) {
		asking, cancel := context.WithTimeout(ctx, round)
		h, err := c.Health(asking)
		<-asking.Done()
		cancel()
		if ctx.Err() != nil {
			return
		}
		// If members have answered the task, their silence may only mean that the task fills a slow link.
		isSilent := err != nil && !cutoff.Answered()
		// On etcd, Reachable counts only the members that this client reaches, but a leader proves a majority.
		if isSilent || (!h.Quorum && h.Voters > 0 && h.Reachable < quorum.Majority(h.Voters)) {
			cutoff.Reach()
			return
		}
	}
}
