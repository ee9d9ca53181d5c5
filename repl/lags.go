package repl

import (
	"time"

	"kv/client"
)

// stalledAfter is how long a voter may store none of the entries that it lacks. `health` waits as long.
const stalledAfter = 2 * time.Second

// lags has the voters that answer the leader but lack entries of its log, by name.
type lags map[string]lag

// lag says since when the log of a voter has been seen to end at an index.
type lag struct {
	index uint64
	since time.Time
}

// next returns the lags after a look at the members, as the leader sees them.
func (l lags) next(members []client.MemberStatus, now time.Time) lags {
	var last uint64
	for _, m := range members {
		last = max(last, m.LastLogIndex)
	}
	next := make(lags)
	for _, m := range members {
		if !m.Voter || !m.Reachable || m.LastLogIndex == last {
			continue
		}
		next[m.Name] = lag{m.LastLogIndex, now}
		if before, ok := l[m.Name]; ok && before.index == m.LastLogIndex {
			next[m.Name] = before
		}
	}
	return next
}

// stalled returns how many of the voters have stored nothing for stalledAfter.
func (l lags) stalled(now time.Time) (n int) {
	for _, lag := range l {
		if now.Sub(lag.since) >= stalledAfter {
			n++
		}
	}
	return n
}
