package fsm

import (
	"unique"

	kvv1 "kv/proto/kv/v1"
)

// stamp says when a version was written, and by whom. It is empty below cluster version 5. It takes 16 bytes, because
// all versions of an author share the name. So a version keeps its author's name after the user was removed.
type stamp struct {
	time int64                 // of the log entry, as Unix time in nanoseconds
	by   unique.Handle[string] // the zero value for nobody
}

// The authors that are no users. No user has a name with parentheses.
const (
	byMember = "(member)"
	byLease  = "(lease)"
)

func newStamp(time int64, author string) stamp {
	if author == "" {
		return stamp{time: time}
	}
	return stamp{time, unique.Make(author)}
}

func (s stamp) author() string {
	if s.by == (unique.Handle[string]{}) {
		return ""
	}
	return s.by.Value()
}

// messageSize returns how many bytes the stamp adds to a message, at most.
func (s stamp) messageSize() int {
	const tagsAndTime = 12
	if s == (stamp{}) {
		return 0
	}
	return tagsAndTime + len(s.author())
}

// stampOf returns the stamp of the versions that the current command writes.
func (s *state) stampOf(c *kvv1.Command) stamp {
	switch {
	case s.version < kvv1.Version5:
		return stamp{}
	case c.GetExpiredGrant() != 0:
		return newStamp(s.time, byLease)
	case c.GetByMember():
		return newStamp(s.time, byMember)
	}
	known, ok := s.authors[c.GetUser()]
	if !ok {
		known = newStamp(0, s.users.nameOf(c.GetUser())).by
		s.authors[c.GetUser()] = known
	}
	return stamp{s.time, known}
}
