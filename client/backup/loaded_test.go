//go:build slow

package backup

import (
	"context"
	"testing"
	"testing/synctest"

	"kv/client"
)

// stuckMember always reports the same status.
type stuckMember struct {
	fullStore
	status client.Status
}

func (m stuckMember) Status(context.Context, string) (client.Status, error) { return m.status, nil }

// The file would look complete, and its restore would delete the keys that it lacks. The log has 10 entries.
func TestNoStaleBackupOfAMemberThatHasNotLoadedItsKeys(t *testing.T) {
	t.Parallel()
	for member, c := range map[string]struct {
		role              client.Role
		leader            string
		snapshot, applied uint64
		loaded            bool
	}{
		"a follower that has applied all":     {client.RoleFollower, "n1", 5, 10, true},
		"a follower that lacks one entry":     {client.RoleFollower, "n1", 5, 9, false},
		"a learner":                           {client.RoleLearner, "n1", 5, 10, false},
		"a member that has only its snapshot": {client.RoleFollower, "", 5, 5, false},
		"a member that has lost its leader":   {client.RoleFollower, "", 5, 9, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := client.Status{Role: c.role, LastLogIndex: 10, LastSnapshotIndex: c.snapshot, CommitIndex: c.applied}
			s.Leader.Name, s.AppliedIndex = c.leader, c.applied
			if _, err := awaitLoaded(t.Context(), stuckMember{status: s}, "n2"); (err == nil) != c.loaded {
				t.Errorf("%s has its keys: %t, but the check returns %v", member, c.loaded, err)
			}
		})
	}
}
