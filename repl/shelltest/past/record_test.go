//go:build slow

package past

import (
	"fmt"
	"maps"
	"time"
)

// This file has the test's own record of what the users have done. rules_test.go judges commands by it.

// All times of the record are durations since the start of a run.

// user is somebody who runs commands. In an open cluster, all users have the same rights, and nothing has an author.
type user struct {
	name    string
	isAdmin bool
}

// lease is a lease that a user has granted.
type lease struct {
	id    uint64
	owner *user
	ttl   time.Duration
	ends  time.Duration // a renewal or a revocation changes it
}

// state is all that counts of a key. The zero value is a key that does not exist.
type state struct {
	value   string
	lease   *lease        // for a key that was put with -lease
	expires time.Duration // for a key that was put with -ttl
}

var absent state

// ends returns when the key is deleted, or 0 for never.
func (s state) ends() time.Duration {
	if s.lease != nil {
		return s.lease.ends
	}
	return s.expires
}

func (s state) String() string {
	switch {
	case s == absent:
		return "absent"
	case s.lease != nil:
		return fmt.Sprintf("%s on lease %d until %v", s.value, s.lease.id, s.lease.ends)
	case s.expires != 0:
		return fmt.Sprintf("%s until %v", s.value, s.expires)
	}
	return s.value
}

// keys has the states of keys by their names.
type keys map[string]state

// revision is a write of a user. The end of a lease is not recorded as one, because it follows from the time.
type revision struct {
	number        uint64
	author        *user
	before, after keys // only the keys that it has changed
}

// moment is the store after a step of the test.
type moment struct {
	revision uint64
	keys     keys
}

// backup is a file that `backup` has written.
type backup struct {
	file string
	keys keys
	ends map[string]time.Duration // of the keys with a lease or a TTL, as the file has it
}

// record is all that the test knows. It takes only the numbers of revisions and the IDs of leases from kv.
type record struct {
	isSecured bool
	now       time.Duration
	keys      keys // only those that exist
	leases    []*lease
	revisions []revision
	moments   []moment
	backups   []backup
	// lastChange has the last revision at which each user has changed a key, be it by revoking a lease.
	lastChange map[*user]uint64
	// granted has the revision since which a user may read a key, or the whole folder, without a break. It is 0 for the
	// grants that the users begin with.
	granted map[readable]uint64
	// erased has the first revision at which a key, or the whole folder, can be read after the erasures.
	erased map[string]uint64
}

// readable is a key or the folder, for one user.
type readable struct {
	user *user
	name string
}

// aged returns what has become of a state by now, if nobody has written the key.
func (r *record) aged(s state) state {
	if s.ends() != 0 && s.ends() <= r.now {
		return absent
	}
	return s
}

// expire deletes the keys whose time is over.
func (r *record) expire() {
	maps.DeleteFunc(r.keys, func(_ string, s state) bool { return r.aged(s) == absent })
}

// write records that a user has changed keys at a revision.
func (r *record) write(number uint64, author *user, after keys) {
	before := keys{}
	for key, s := range after {
		before[key], r.keys[key] = r.keys[key], s
	}
	r.revisions = append(r.revisions, revision{number, author, before, after})
	r.lastChange[author] = number
	r.expire()
}

// change is what a revision has done to one key.
type change struct {
	revision      uint64
	author        *user
	before, after state
}

// changesOf returns the changes of a key, the oldest first.
func (r *record) changesOf(key string) (changes []change) {
	for _, rev := range r.revisions {
		if after, isChanged := rev.after[key]; isChanged {
			changes = append(changes, change{rev.number, rev.author, rev.before[key], after})
		}
	}
	return changes
}
