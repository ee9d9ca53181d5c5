package portcheck

import (
	"context"
	"errors"
	"time"

	"kv/proto/kverr"
)

// Probe returns ErrNodeUnreachable if the node does not answer within timeout, and else the error of its status. DNS has
// all the time of ctx that the node does not need.
func (c *Conn) Probe(ctx context.Context, timeout time.Duration) error {
	ask := func() error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		_, err := c.Status(ctx)
		return err
	}
	err := ask()
	if problem := c.dialer.Problem(); problem != nil && problem.Is(kverr.ErrTimeout) {
		lookup := ctx
		if end, ok := ctx.Deadline(); ok {
			var cancel context.CancelFunc
			lookup, cancel = context.WithDeadline(ctx, end.Add(-timeout))
			defer cancel()
		}
		c.dialer.Resolve(lookup)
		if lookup.Err() != nil {
			return kverr.ErrNodeUnreachable.Withf("the leader timed out waiting for DNS to resolve %s", c.address)
		}
		err = ask()
	}
	if err != nil && errors.Is(kverr.FromStatus(err), kverr.ErrTimeout) {
		return kverr.ErrNodeUnreachable.Withf("%s does not answer as the client port of a kv node", c.address)
	}
	return err
}
