package portcheck

import (
	"context"
	"errors"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Reach returns nil if the connection leads to the client port of a member. The error says in a few words why it does
// not. A node that refuses the call has been reached all the same.
func (c *Conn) Reach(ctx context.Context, member *kvv1.Member) error {
	ctx, cancel := context.WithTimeout(ctx, ConnectWait)
	defer cancel()
	status, err := c.Status(ctx)
	if err == nil {
		if status.GetSelf().GetIncarnation() != member.GetIncarnation() {
			return OtherNode(status.GetSelf().GetName())
		}
		return nil
	}
	failure, problem := kverr.FromStatus(err), c.dialer.Problem()
	switch {
	case problem != nil:
		return errors.New(problem.Text)
	case failure.Is(kverr.ErrTimeout), ctx.Err() != nil:
		return NoAnswer(ConnectWait)
	case failure.Is(kverr.ErrLostConnection):
		return errors.New("the connection was closed")
	case failure.Is(kverr.ErrNotKV):
		return errors.New("it is not the client port of a kv node")
	}
	return nil
}
