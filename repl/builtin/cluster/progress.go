package cluster

import (
	"context"
	"slices"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/repl/condition"
)

const (
	// stalledAfter is how long a follower has stored nothing when the leader calls it stalled.
	stalledAfter = 2 * time.Second
	// progressWait bounds the wait for that verdict. The leader is asked each progressPoll.
	progressWait, progressPoll = stalledAfter + time.Second, 20 * time.Millisecond
)

// awaitProgress waits until each follower that lacks entries of the leader's log has stored some, has lost contact with
// the leader, or is stalled. It updates the leader's part of the view. A follower that is stalled already gets
// stalledAfter once more, because `health` often follows a repair at once.
func (v *view) awaitProgress(ctx context.Context, members func(context.Context) (client.Membership, error)) {
	ctx, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	began, before, last := time.Now(), v.Members, v.committed()
	for _, m := range before {
		last = max(last, m.LastLogIndex) // if a majority stores nothing, what it lacks is not committed
	}
	for watched := time.Duration(0); ; {
		undecided := false
		for i, m := range v.Members {
			storedNone := m.LastLogIndex < last && m.LastLogIndex <= before[i].LastLogIndex
			decided := m.Stalled && watched >= stalledAfter
			if v.reaches(i) && !v.Faults.HoldsAll() && m.Role != client.RoleLeader && storedNone && !decided {
				undecided = true
			}
		}
		if !undecided {
			return
		}
		if !wait.Sleep(ctx, progressPoll) {
			return
		}
		switch now, err := members(ctx); {
		case err != nil:
		case now.FromLeader && now.Term == v.Term && slices.Equal(now.Names(), v.Names()):
			v.Membership, watched = now, time.Since(began)
		default:
			return // the leader or the members have changed, so there is nothing to compare
		}
	}
}

// idleVoters returns the voters that the leader reaches, but that cannot help to commit.
func (v view) idleVoters() []string {
	if !v.FromLeader {
		return nil
	}
	return condition.Names(v.condition().Idle())
}

// blocked reports whether the leader reaches a majority, but too few of those voters store entries.
func (v view) blocked() bool { return v.condition().Outlook() == condition.Blocked }

// mayBeSlow reports whether one of the idleVoters may only be slow. Only a member itself can say that its disk has
// failed.
func (v view) mayBeSlow() bool {
	hasDisk := func(m condition.Member) bool { return m.Trouble != condition.DiskFailed }
	return slices.ContainsFunc(v.condition().Idle(), hasDisk)
}

// idleness says what is known of the idleVoters.
func (v view) idleness() string {
	if v.mayBeSlow() {
		return "confirmed no entry for " + stalledAfter.String()
	}
	return "cannot store entries"
}

// startingVoters returns the voters that are loading their data.
func (v view) startingVoters() []condition.Member {
	return v.condition().Where(func(m condition.Member) bool { return m.Voter && m.Trouble == condition.Starting })
}
