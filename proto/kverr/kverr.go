// Package kverr has the errors of the API and says whether a request that failed may have been done.
// Members return its entries, which cross the network as gRPC statuses. The client gets the same
// entries back, so that errors.Is works on both sides.
package kverr

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
)

// Outcome says whether a request that failed was done.
type Outcome uint8

const (
	// Unknown: it may have been done, or may still be. The caller must read the state, or send the
	// request again with the same request ID.
	Unknown Outcome = iota
	// NotDone: it was not done and never will be. It may be sent again.
	NotDone
)

// String returns the outcome in words.
func (o Outcome) String() string {
	if o == NotDone {
		return "not done"
	}
	return "unknown"
}

// Leader is the leader that a member knows.
type Leader struct {
	Name    string
	Address string // HOST:PORT of its client port; may be empty
	Term    uint64
}

// Error is an entry of the dictionary, or a copy with the details of one case. errors.Is compares
// reasons: errors.Is(err, ErrNotLeader) holds for each copy of ErrNotLeader. An Error is never
// changed; the With methods return copies.
type Error struct {
	// Reason identifies the entry.
	Reason string
	// Code is the gRPC code of its status.
	Code codes.Code
	// Outcome says whether the request was done.
	Outcome Outcome
	// Text says what failed and why: lower case, without a full stop.
	Text string
	// Leader is set if the member knows a leader.
	Leader *Leader
	// RetryAfter is how long to wait before another attempt; 0 for unknown.
	RetryAfter time.Duration
	// Revision is, for COMPACTED, the oldest revision whose changes are kept and,
	// for CONFLICT, the key's mod revision, 0 if it is not there.
	Revision uint64
	// AppliedIndex is, for SESSION_UNKNOWN, an index from which a new session may
	// be opened.
	AppliedIndex uint64
	// Advice says in whole sentences what a person should do. It is set only if the sender knows more about the cause
	// than Reason says.
	Advice string

	cause error
}

// Error returns Text, and then the cause if there is one that Text does not end with.
func (e *Error) Error() string {
	if e.cause != nil && !strings.HasSuffix(e.Text, e.cause.Error()) {
		return e.Text + ": " + e.cause.Error()
	}
	return e.Text
}

// Is reports whether target has the same reason. ErrCanceled and ErrTimeout also match the errors of a context.
func (e *Error) Is(target error) bool {
	if target == context.Canceled || target == context.DeadlineExceeded {
		target = From(target)
	}
	t, ok := target.(*Error)
	return ok && t.Reason == e.Reason
}

// Unwrap returns the cause. Only its text crosses the network.
func (e *Error) Unwrap() error { return e.cause }

// Withf returns a copy with another text.
func (e *Error) Withf(format string, args ...any) *Error {
	c := *e
	c.Text = fmt.Sprintf(format, args...)
	return &c
}

// WithOutcome returns a copy with another outcome.
func (e *Error) WithOutcome(o Outcome) *Error {
	c := *e
	c.Outcome = o
	return &c
}

// WithCause returns a copy whose text ends with the cause's.
func (e *Error) WithCause(cause error) *Error {
	c := *e
	c.cause = cause
	return &c
}

// WithLeader returns a copy with a leader; one without a name is none.
func (e *Error) WithLeader(l Leader) *Error {
	c := *e
	c.Leader = nil
	if l.Name != "" {
		c.Leader = &l
	}
	return &c
}

// WithRevision returns a copy with a revision.
func (e *Error) WithRevision(revision uint64) *Error {
	c := *e
	c.Revision = revision
	return &c
}

// WithAppliedIndex returns a copy with an applied index.
func (e *Error) WithAppliedIndex(index uint64) *Error {
	c := *e
	c.AppliedIndex = index
	return &c
}

// WithRetryAfter returns a copy with a wait.
func (e *Error) WithRetryAfter(d time.Duration) *Error {
	c := *e
	c.RetryAfter = d
	return &c
}

// WithAdvice returns a copy with advice.
func (e *Error) WithAdvice(advice string) *Error {
	c := *e
	c.Advice = advice
	return &c
}
