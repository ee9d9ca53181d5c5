package repl

import "kv/client"

// lags is what the leader says about the voters that answer it but lack entries of its log.
type lags struct {
	behind  bool // there is such a voter, so the number of stalled ones may change soon
	stalled int
}

// lagsOf returns the lags of the members, as the leader sees them.
func lagsOf(members []client.MemberStatus) (l lags) {
	var last uint64
	for _, m := range members {
		last = max(last, m.LastLogIndex)
	}
	for _, m := range members {
		if m.Voter && m.Reachable && m.LastLogIndex < last {
			l.behind = true
		}
		if m.Voter && m.Stalled {
			l.stalled++
		}
	}
	return l
}
