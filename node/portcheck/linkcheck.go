package portcheck

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// This file has the time limits and the errors of a member that tries the ports of another member.

const (
	// ConnectWait bounds the time to open a connection. With TLS that takes three round trips.
	ConnectWait = 5 * time.Second
	// AnswerWait bounds the time for an answer on an open connection.
	AnswerWait = 3 * time.Second

	// MaxRequests is for how many requests a member tries links at the same time. Each request opens two connections
	// to each member, so without a limit any client could use up the file descriptors of all members.
	MaxRequests = 4
	// TurnWait bounds the time that a further request waits for its turn.
	TurnWait = time.Second

	// replyTime is what a member leaves of a request's time, so that its reply arrives before the deadline.
	replyTime = 200 * time.Millisecond
)

// ErrNotTried means that nothing is known about the link: a playground holds messages, or this member is suspended.
var ErrNotTried = errors.New("the link was not tried")

// NoAnswer returns the error for a port that has been silent for some time.
func NoAnswer(waited time.Duration) error {
	return fmt.Errorf("no answer within %.0f s", waited.Seconds())
}

// TimeLeft returns how long the checks for a request may still take.
func TimeLeft(ctx context.Context) time.Duration {
	deadline, found := ctx.Deadline()
	if !found {
		return 2 * (ConnectWait + AnswerWait) // more than a check takes
	}
	left := time.Until(deadline)
	return left - min(left/5, replyTime)
}

// CutShort returns the error for a port that has been silent for all the time that a request has allowed.
func CutShort(waited time.Duration) error {
	return fmt.Errorf("no answer within %.2g s; in so short a time, kv cannot tell a slow link from a blocked one",
		waited.Seconds())
}

// OtherNode returns the error for a port at which another node answers than the member that was called.
func OtherNode(name string) error { return fmt.Errorf("another node, %.100q, answers there", name) }
