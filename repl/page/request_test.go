//go:build slow

package page

import (
	"slices"
	"testing"

	"kv/client"
)

// A put may have its entry before the first frame. The entry of an earlier, equal put is not taken for it.
func TestEntryOfPutInFirstFrame(t *testing.T) {
	rome := &put{Key: "city", Value: "Rome", Size: 4}
	log := []entry{
		{Index: 5, Term: 2, Put: rome},
		{Index: 6, Term: 2, Put: rome},
		{Index: 7, Term: 2, Put: &put{Key: "city", Value: "Oslo", Size: 4}},
	}
	for _, c := range []struct {
		name                string
		state               RequestState
		role                client.Role
		term, applied, want uint64
	}{
		{"the leader has stored it", Waiting, client.RoleLeader, 2, 5, 6},
		{"an earlier put was canceled", Waiting, client.RoleLeader, 2, 4, 6},
		{"it has not reached the leader", Waiting, client.RoleLeader, 2, 6, 0},
		{"a follower has not applied earlier puts", Waiting, client.RoleFollower, 2, 4, 0},
		{"a new leader has not applied earlier puts", Waiting, client.RoleLeader, 3, 4, 0},
		{"it has failed", Failed, client.RoleLeader, 2, 5, 0},
	} {
		r := Request{ID: 1, Operation: "put", Key: "city", Value: "Rome", ValueSize: 4, State: c.state}
		members := []member{{Role: c.role, Term: c.term, Applied: c.applied, Log: log}}
		var follower requestFollower
		for frame := 1; frame <= 2; frame++ {
			var got uint64
			for _, entry := range follower.next(r, members, client.Membership{}).Entries {
				got = entry.Index
			}
			if got != c.want {
				t.Errorf("%s: frame %d has the index %d, want %d", c.name, frame, got, c.want)
			}
		}
	}
}

// A page that is opened after an election finds each attempt of a put, also in an entry with several commands.
func TestEntriesOfRepeatedPut(t *testing.T) {
	rome := &put{Key: "city", Value: "Rome", Size: 4}
	old := []entry{{Index: 5, Term: 2, Put: rome}, {Index: 6, Term: 2, Put: rome}}
	shared := entry{Index: 6, Term: 3, Details: []string{"leader ready", "put city Rome"}}
	members := []member{
		{Role: client.RoleLeader, Term: 3, Applied: 5, Log: []entry{old[0], shared}},
		{Role: client.RoleFollower, Term: 2, Applied: 4, Log: old},
	}
	r := Request{ID: 1, Operation: "put", Key: "city", Value: "Rome", ValueSize: 4, State: Waiting, Attempts: 2}
	got := new(requestFollower).next(r, members, client.Membership{}).Entries
	if want := []position{{6, 2}, {6, 3}}; !slices.Equal(got, want) {
		t.Errorf("the entries are %v, want %v", got, want)
	}
}
