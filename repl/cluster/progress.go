package cluster

import (
	"context"
	"slices"
	"time"

	"kv/client"
)

// A follower that lacks entries has progressWait to store one. The leader is asked each progressPoll.
const progressWait, progressPoll = 2 * time.Second, 20 * time.Millisecond

// awaitProgress waits until each follower that lacks entries of the leader's log has stored some, or has lost contact with
// the leader. It returns the others, and updates the leader's part of the view.
func (v *view) awaitProgress(ctx context.Context, c *client.Client) (stuck []string) {
	ctx, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	before, last := v.Members, v.committed()
	for _, m := range before {
		last = max(last, m.LastLogIndex) // if a majority stores nothing, what it lacks is not committed
	}
	for {
		stuck = nil
		for i, m := range v.Members {
			if v.reaches(i) && m.Role != client.RoleLeader && m.LastLogIndex < last && m.LastLogIndex <= before[i].LastLogIndex {
				stuck = append(stuck, m.Name)
			}
		}
		if len(stuck) == 0 {
			return nil
		}
		select {
		case <-time.After(progressPoll):
		case <-ctx.Done():
			return stuck
		}
		switch now, err := c.Members(ctx); {
		case err != nil:
		case now.FromLeader && now.Term == v.Term && slices.Equal(now.Names(), v.Names()):
			v.Membership = now
		default:
			return nil // the leader or the members have changed, so there is nothing to compare
		}
	}
}

// idleVoters returns the voters that the leader reaches, but that cannot help to commit.
func (v view) idleVoters() (names []string) {
	for i, m := range v.Members {
		if m.Voter && v.reaches(i) && (slices.Contains(v.stuck, m.Name) || v.own[i].Value.Resources.Failure != "") {
			names = append(names, m.Name)
		}
	}
	return names
}

// blocked reports whether the leader reaches a majority, but too few of those voters store entries.
func (v view) blocked() bool {
	q := v.quorum()
	return q.Majority() && q.Reachable-len(v.idleVoters()) < q.Needed()
}
