package advice

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/cluster"
	"kv/repl/internal/advised"
)

// This file replaces the usual advice for a cluster without a leader, which is to wait or to use -stale, where that
// would not help.

// adviseLeaderless returns an error with better advice, if there is any.
func (l *Line) adviseLeaderless(err error) error {
	err = adviseStale(l.Flags, err)
	var own interface{ Advice() string }
	if l.Origin == nil || !errors.Is(err, client.ErrNoLeader) || errors.As(err, &own) || kverr.From(err).Advice != "" {
		return err
	}
	q := l.quorum()
	if q.Voters == 0 || q.Majority() {
		return err
	}
	return advised.Error(err, fmt.Sprintf("No election can succeed: %s. "+
		"Bring back at least %d of the others; see `health`. `get -stale` works without a leader.",
		q, q.Needed()-q.Reachable))
}

// quorumWait bounds the time by which the count of the voters delays an error.
const quorumWait = 1500 * time.Millisecond

// quorum returns how many voters can work together, or zero if that is not known.
func (l *Line) quorum() cluster.Quorum {
	ctx, cancel := context.WithTimeout(context.Background(), quorumWait)
	defer cancel()
	switch {
	case l.Env.Playground != nil:
		return cluster.QuorumNow(ctx, l.Env)
	case l.Env.Client == nil:
		return cluster.Quorum{}
	}
	h, _ := l.Env.Client.Health(ctx) // zero after an error
	return cluster.Quorum{Voters: h.Voters, Reachable: h.Reachable}
}

// adviseStale keeps a read with -stale that fails for lack of a leader from the usual advice, which is -stale.
func adviseStale(flags *flag.FlagSet, err error) error {
	if flags == nil || (!errors.Is(err, client.ErrNoLeader) && !errors.Is(err, client.ErrNoQuorum)) {
		return err
	}
	if f := flags.Lookup("stale"); f == nil || f.Value.String() != "true" {
		return err
	}
	return advised.Error(err, "Even a stale read needs a leader here, as for a login to etcd. See `health`.")
}
