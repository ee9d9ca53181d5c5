package cluster

import (
	"context"
	"errors"
	"flag"
	"math"
	"slices"
	"time"

	"kv/client"
	"kv/repl/command"

	"kv/repl/print"
)

// pingWait bounds one round trip of `ping`.
const pingWait = 2 * time.Second

var ping = &command.Command{
	Name: "ping", Args: "[MEMBER]", Help: "Measure the round trip to each member.",
	More: "MEMBER is " + command.MemberHelp + ". The first round trip may include\n" +
		"opening a connection. The command fails only if no member answers.",
	Example:      "ping n2 -n 5",
	MoreExamples: []string{"ping -write"},
	New: func(f *flag.FlagSet) command.Run {
		n := uint64(3)
		command.Value(f, &n, "n", "send `N` requests to each member (default 3)", command.Nonzero(command.Uint[uint64]))
		f.Bool("all", false, command.Hidden) // for @all, which is the default
		write := f.Bool("write", false, "commit an entry that changes nothing, through the member")
		return func(ctx context.Context, env *command.Env, members []string) (any, error) {
			if len(members) == 0 {
				m, err := env.Client.Members(ctx)
				if err != nil {
					return nil, err
				}
				members = m.Names()
			}
			env.Client.Resolve(ctx)
			var all []roundTrips
			var failed error
			for _, member := range members { // one at a time, so that none slows down another
				trips, err := measure(ctx, member, n, func(ctx context.Context) error { return roundTrip(ctx, env.Client, member, *write) })
				if errors.Is(err, client.ErrMemberNotFound) {
					return nil, err
				}
				all, failed = append(all, trips), err
			}
			if slices.ContainsFunc(all, func(t roundTrips) bool { return t.Answered > 0 }) {
				return all, nil
			}
			return all, failed
		}
	},
}

// roundTrips are the requests to one member. The times are nil if it answered none.
type roundTrips struct {
	Member   string          `json:"member"`
	Sent     uint64          `json:"sent" spare:"3"`
	Answered uint64          `json:"answered"`
	Min      *print.Duration `json:"least_ms" spare:"1"`
	Mean     *print.Duration `json:"mean_ms"`
	Max      *print.Duration `json:"most_ms" spare:"2"`
	Error    *string         `json:"error" head:",omitempty"` // the last one
}

// measure sends n requests, one after the other, and also returns the last error.
func measure(ctx context.Context, member string, n uint64, send func(context.Context) error) (t roundTrips, failed error) {
	var sum, least, most time.Duration
	for t.Member = member; t.Sent < n && ctx.Err() == nil; t.Sent++ {
		began := time.Now()
		if err := send(ctx); err != nil {
			t.Error, failed = new(print.Describe(err).Error), err
			continue
		}
		took := time.Since(began)
		if t.Answered++; t.Answered == 1 {
			least = took
		}
		sum, least, most = sum+took, min(least, took), max(most, took)
	}
	if t.Answered > 0 {
		t.Min, t.Mean, t.Max = new(print.Duration(least)), new(print.Duration(sum)/print.Duration(t.Answered)), new(print.Duration(most))
	}
	return t, failed
}

func roundTrip(ctx context.Context, c *client.Client, member string, write bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, pingWait)
	defer cancel()
	if !write {
		_, err = c.Status(ctx, member)
		return err
	}
	// The condition never holds, but it is tested only once the entry is committed.
	if _, err = c.Delete(ctx, "health", client.IfRevision(math.MaxInt64), client.Via(member)); errors.Is(err, client.ErrConflict) {
		return nil
	}
	return err
}
