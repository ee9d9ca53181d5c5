package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/proto/kverr"
)

// This file decides whether a Mirror is current. A message of its watch confirms the keys if two things are true:
//
//   - The message says neither that the member is behind, nor that the watch has a backlog.
//   - Since the member has accepted the watch, a linearizable read has shown that the store's revision has not fallen.
//     A store that was put back to an old copy keeps its cluster ID. It accepts the watch, as one that begins in the
//     future, and then reports that nothing changes.

// currentFor is how long a Mirror is current after a confirmation. A watch leaves a silent member after four progress
// intervals, so that is time enough to go on at another member.
const currentFor = 6 * progressInterval

// ErrBehind is a result of WhyNotCurrent: the Mirror gets its changes, but late.
var ErrBehind error = errBehind

var (
	errBehind = &kverr.Error{
		Reason: "BEHIND", Outcome: kverr.NotDone, Text: "the member is behind its leader, or has no leader",
	}
	errBacklog = errBehind.Withf("the changes come faster than they can be received")
	errSilence = client.ErrTimeout.WithOutcome(client.NotDone).
			Withf("no confirmation for %v: the cluster has lost its majority, or does not answer in time", currentFor)
)

// Current reports whether the Mirror runs, and a member has confirmed its keys within the last 3 s. A member does so
// while it hears from a leader, and has applied what that leader had committed 3 s ago. Otherwise the keys may be out
// of date, and WhyNotCurrent has the reason. Even a current Mirror is a moment behind the cluster; see Wait.
func (m *Mirror) Current() bool { return m.WhyNotCurrent() == nil }

// WhyNotCurrent returns nil if the Mirror is current, and Err after its end. Otherwise it returns the trouble that the
// Mirror is trying to overcome: ErrBehind, or an error of package client such as ErrOverloaded or ErrUnreachable.
func (m *Mirror) WhyNotCurrent() error {
	if m.ctx.Err() != nil {
		return m.Err()
	}
	e := &m.evidence
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.confirmed) < currentFor {
		return nil
	}
	err := cmp.Or[error](e.trouble, e.readErr, errSilence)
	if slices.ContainsFunc(signsOfSilence, func(sign error) bool { return errors.Is(err, sign) }) {
		return errSilence
	}
	return err
}

// signsOfSilence are the errors that tell only how an attempt has ended. They would blame the member that was tried
// last, which may be the only one that still runs.
var signsOfSilence = []error{client.ErrTimeout, client.ErrLostConnection, client.ErrNoLeader, client.ErrStopping}

// Verify checks by a linearizable read that the store has reached the Mirror's revision. If not, the store has lost
// writes, and Verify ends the Mirror with ErrClusterMismatch. The Mirror calls Verify itself after each new connection.
// Errors: that one, and those of Client.List, which prove nothing.
func (m *Mirror) Verify(ctx context.Context) error {
	s := m.Snapshot() // before the read, which then cannot be older
	l, err := m.client.List(ctx, "", client.Within(m.keys), client.Limit(1), client.KeysOnly())
	if err != nil {
		return err
	}
	l.Close()
	if l.ClusterID != s.cluster || l.Revision >= s.revision { // run deals with another cluster
		return nil
	}
	err = errFallen(s.revision, l.Revision)
	m.end(err)
	return err
}

func errFallen(from, to uint64) error {
	const text = "the store has gone back from revision %d to %d: it was restored, emptied or replaced"
	return client.ErrClusterMismatch.Withf(text, from, to).WithAdvice("To use the keys that it has now, start again.")
}

// verifyEachWatch calls Verify for each watch that a member accepts, until the read succeeds. It has a goroutine of its
// own, because a member that is behind still sends changes, but does not answer the read.
func (m *Mirror) verifyEachWatch() {
	for {
		select {
		case <-m.accepted:
		case <-m.ctx.Done():
			return
		}
		watches := m.evidence.countWatches()
		err := m.Verify(m.ctx)
		m.evidence.noteRead(watches, err)
		if err != nil && wait.Sleep(m.ctx, progressInterval) {
			wait.Nudge(m.accepted)
		}
	}
}

// noteAttempt notes that a member has accepted the watch or, if err is not nil, why the Mirror has no watch.
func (m *Mirror) noteAttempt(err error) {
	e := &m.evidence
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil {
		e.trouble = err
		return
	}
	e.watches++
	wait.Nudge(m.accepted)
}

// evidence is what a Mirror knows about the age of its keys.
type evidence struct {
	mu          sync.Mutex // guards what follows
	confirmed   time.Time  // zero if the same member has since said that it is behind
	watches     uint64     // how often a member has accepted the watch
	confirmedBy uint64     // the value of watches at the last confirmation by a message
	verified    uint64     // the value of watches before the last successful Verify

	// The reasons why a confirmation is missing.
	trouble error // why the watch was interrupted, or why its last message may be old
	readErr error // why the last Verify has failed
}

func (e *evidence) noteListing() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.confirmed, e.trouble = time.Now(), nil
}

func (e *evidence) noteMessage(c client.Changes) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case c.Behind:
		e.trouble = errBehind
		if e.confirmedBy == e.watches { // a member that has just restarted does not disprove the word of another one
			e.confirmed = time.Time{}
		}
	case c.Backlog: // one large transaction causes a backlog, too, so only a lasting one counts
		e.trouble = errBacklog
	case e.verified == e.watches:
		e.confirmed, e.confirmedBy, e.trouble = time.Now(), e.watches, nil
	}
}

func (e *evidence) countWatches() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.watches
}

// noteRead notes the result of a Verify that began after so many watches.
func (e *evidence) noteRead(watches uint64, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.readErr = err
	if err == nil {
		e.verified = watches
	}
}
