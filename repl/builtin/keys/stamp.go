package keys

import (
	"fmt"
	"time"

	"kv/client"
	"kv/internal/moment"
	"kv/repl/print"
)

// stamp says when a version of a key was written, and by whom.
type stamp struct {
	At time.Time `json:"modified_at" csv:"last" print:"null"` // zero if it is not recorded
	By string    `json:"modified_by" csv:"last" print:"null"` // empty in an open cluster
}

const notRecorded = "not recorded"

func stampOf(kv *client.KeyValue) stamp { return stamp{kv.ModifiedAt, kv.ModifiedBy} }

// age returns the time for a person: as an age during the first hour, and then as exact does.
func (s stamp) age() string {
	switch age := time.Since(s.At); {
	case s.At.IsZero():
		return notRecorded
	case age.Abs() < time.Second: // the leader's clock may be a little ahead
		return "just now"
	case age < 0 || age >= time.Hour:
		return s.exact()
	case age < time.Minute:
		return fmt.Sprintf("%d s ago", age/time.Second)
	default:
		return fmt.Sprintf("%d min ago", age/time.Minute)
	}
}

// exact returns the time in a form that leads to this version if it is typed in the place of a revision.
func (s stamp) exact() string {
	if s.At.IsZero() {
		return notRecorded
	}
	return moment.Format(s.At.Local())
}

// signed returns a time with the author, if there is one.
func (s stamp) signed(when string) string {
	switch {
	case s.At.IsZero():
		return "time " + notRecorded
	case s.By == "":
		return when
	}
	return when + " by " + print.Visible(s.By)
}
