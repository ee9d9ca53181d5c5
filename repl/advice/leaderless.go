package advice

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/proto/kverr"
	"kv/repl/condition"
)

// This file replaces the usual advice for a cluster without a leader, which is to wait or to use -stale, where that
// would not help. It does the same for the advice to check an address.

// adviseLeaderless returns an error with better advice, if there is any.
func (l *Line) adviseLeaderless(err error) error {
	if err == nil {
		return nil
	}
	if c, _ := condition.In(l.Env).Recent(quorumWait); !c.IsUnready() { // an unready member is the better explanation
		err = adviseStale(l.Flags, err)
	}
	if l.Origin == nil || kverr.AdviceOf(err) != "" {
		return err
	}
	if errors.Is(err, client.ErrUnreachable) && l.Env.Playground != nil {
		return adviseStart(l.Env.Playground, err)
	}
	if !errors.Is(err, client.ErrNoLeader) {
		return err
	}
	c := l.condition()
	q, reading := c.Quorum, "`get -stale` works without a leader."
	if !c.CanReadStale() {
		reading = c.Reading()
	}
	switch {
	case q.Voters == 0, c.Outlook() > condition.NoLeader, c.IsLeaderAlone():
		return err
	case len(c.Obstacles()) > 0:
		return kverr.Advise(err, "Elections are slow: "+strings.Join(c.Obstacles(), "; ")+". "+c.ElectionAdvice())
	case q.Majority():
		return kverr.Advise(err, "Wait for the election, or see `health`. "+reading)
	case c.MayHideMajority():
		return kverr.Advise(err, fmt.Sprintf("From here, %s. "+
			"Check the network, and whether the others run; see `health`. %s", q, reading))
	}
	return kverr.Advise(err, fmt.Sprintf("No election can succeed: %s. "+
		"Bring back at least %d of the others; see `health`. %s", q, q.Needed()-q.Reachable, reading))
}

// adviseStart names the nodes of a playground that are down. The usual advice is to check the address.
func adviseStart(p *playground.Cluster, err error) error {
	var down []string
	for _, n := range p.Nodes() {
		if n.State == playground.Killed || n.State == playground.Stopped || n.State == playground.Failed {
			down = append(down, n.Name)
		}
	}
	if len(down) == 0 {
		return err
	}
	advice := fmt.Sprintf("Not running: %s. `start %s` starts %[2]s again.", strings.Join(down, ", "), down[0])
	return kverr.Advise(err, advice)
}

// quorumWait bounds the time by which the count of the voters delays an error. With -timeout, the bound is
// lateQuorumWait, because the command has used up its time. That still lets a distant member answer.
const quorumWait, lateQuorumWait = 1500 * time.Millisecond, time.Second

// condition returns the condition of the cluster, as far as it can be found out within quorumWait.
func (l *Line) condition() condition.Condition {
	if l.Env.Client == nil {
		return condition.Condition{}
	}
	wait := quorumWait
	if _, isGiven := l.Env.Client.Timeout(); isGiven {
		wait = lateQuorumWait
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	c, _ := condition.In(l.Env).Glance(ctx, l.Env) // the condition says if no member answers
	return c
}

// adviseStale keeps a read with -stale that fails for lack of a leader from the usual advice, which is -stale.
func adviseStale(flags *flag.FlagSet, err error) error {
	if flags == nil || (!errors.Is(err, client.ErrNoLeader) && !errors.Is(err, client.ErrNoQuorum)) {
		return err
	}
	if f := flags.Lookup("stale"); f == nil || f.Value.String() != "true" {
		return err
	}
	return kverr.Advise(err, "Even a stale read needs a leader here, as for a login to etcd. See `health`.")
}
