package cluster

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// stat is a command of protocol 1. The metrics of the members replace it.
var stat = &command.Command{
	Name: "stat", Hidden: true, Help: "Show the requests per second, until Ctrl-C.",
	NotOnEtcd: "see etcd's /metrics",
	New: func(f *flag.FlagSet) command.Run {
		var every time.Duration
		var n uint64
		command.Value(f, &every, "every", "print a line after each `TIME` (default 1s)", command.Duration)
		command.Value(f, &n, "n", "stop after `N` lines", positive)
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			before, err := look(ctx, env)
			if err != nil {
				return nil, err
			}
			then := time.Now()
			return print.Live[rates](func(yield func(rates, error) bool) {
				for range cmp.Or(n, math.MaxUint64) {
					select {
					case <-ctx.Done():
						return
					case <-time.After(cmp.Or(every, time.Second)):
					}
					v, err := look(ctx, env)
					r := ratesOf(before, v, time.Since(then))
					before, then = v, time.Now()
					r.timeRead(ctx, env.Client)
					if ctx.Err() != nil || !yield(r, err) || err != nil {
						return
					}
				}
			}), nil
		}
	},
}

// rates is a line of `stat`.
type rates struct {
	Reads   float64         `json:"reads_per_second"`
	Writes  float64         `json:"writes_per_second"`
	Entries float64         `json:"entries_per_second"`
	Read    *print.Duration `json:"read_ms"` // of a linearizable read; nil if that failed with Error
	Error   *string         `json:"error"`
	Leader  *string         `json:"leader"`
	Term    *uint64         `json:"term"`
	Behind  uint64          `json:"behind"` // entries, of the slowest member
	Silent  int             `json:"silent"` // members that do not answer
}

// ratesOf compares two views that are some time apart.
func ratesOf(before, now view, apart time.Duration) rates {
	perSecond := func(from, to uint64) float64 {
		if to < from { // the member has restarted
			from = 0
		}
		return math.Round(1000*float64(to-from)/apart.Seconds()) / 1000
	}
	r := rates{Entries: perSecond(min(before.committed(), now.committed()), now.committed())}
	for _, own := range now.own {
		s := own.Value
		if own.Err != nil {
			r.Silent++
			continue
		}
		r.Behind = max(r.Behind, now.behind(s.AppliedIndex))
		if s.Role == client.RoleLeader && (r.Term == nil || s.Term > *r.Term) {
			r.Leader, r.Term = &own.Member, &s.Term
		}
		for _, was := range before.own {
			if was.Member == own.Member && was.Err == nil {
				r.Reads += perSecond(was.Value.Requests.Reads(), s.Requests.Reads())
				r.Writes += perSecond(was.Value.Requests.Writes(), s.Requests.Writes())
			}
		}
	}
	return r
}

// timeRead measures a linearizable read. It asks for a lease, which does not count as a read of keys.
func (r *rates) timeRead(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, pingWait)
	defer cancel()
	began := time.Now()
	if _, err := c.LeaseInfo(ctx, math.MaxInt64); err != nil && !errors.Is(err, client.ErrLeaseNotFound) {
		r.Error = new(print.Describe(err).Error)
		return
	}
	r.Read = new(print.Duration(time.Since(began)))
}

// Text implements print.Texter.
func (r rates) Text() string {
	read, leader := "the read failed", "no leader"
	if r.Read != nil {
		read = "read " + r.Read.String()
	}
	if r.Leader != nil {
		leader = fmt.Sprintf("leader %s  term %d", *r.Leader, *r.Term)
	}
	return fmt.Sprintf("%.0f reads/s  %.0f writes/s  %s  %s  %d behind  %d not answering", r.Reads, r.Writes, read, leader, r.Behind, r.Silent)
}
