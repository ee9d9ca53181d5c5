package route

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v7"

	"kv/internal/dial"
	"kv/internal/requestid"
	"kv/proto/kverr"
)

// attempts is what the attempts at one request have shown. A round asks each address once,
// the leader first; between two rounds the request waits. It does no I/O.
type attempts struct {
	reply reply        // the latest one, for the state judging
	err   *kverr.Error // why the request has failed; nil until the state failed

	tried         []string // in this round
	worthRetrying bool     // an address of this round may serve the request soon
	repeats       []repeat // in this round; see tryAgain
	// askedToPause is the error by which a member has asked for a pause, which ends the round early; nil for none.
	askedToPause *kverr.Error

	failures         []failure    // one for each address, in the order of the first attempts
	best             *kverr.Error // the last error that came from a member
	mayHaveSucceeded bool         // the outcome of an attempt is unknown
	since            time.Time    // when the first round ended in which no member was reached
	otherSince       time.Time    // see replaced
	waits            *backoff.ExponentialBackOff

	fullAnswers int // see afterFullMember
}

// failure is the last error of an address.
type failure struct {
	address string
	err     *kverr.Error
}

// left returns the addresses that were not tried in this round.
func (a *attempts) left(addresses []string) []string {
	if len(a.tried) == 0 {
		return addresses
	}
	wasTried := func(address string) bool { return slices.Contains(a.tried, address) }
	return slices.DeleteFunc(slices.Clone(addresses), wasTried)
}

// restart begins another round.
func (a *attempts) restart() {
	a.tried, a.worthRetrying, a.repeats, a.askedToPause = a.tried[:0], false, nil, nil
}

// pause returns how long to wait before the next round: from 10 ms to 250 ms, with jitter, because
// all clients of a lost leader come back at the same time.
func (a *attempts) pause() time.Duration {
	if a.waits == nil {
		a.waits = &backoff.ExponentialBackOff{InitialInterval: 10 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 1.7, MaxInterval: 250 * time.Millisecond}
	}
	return a.waits.NextBackOff()
}

// fail notes the error of an address.
func (a *attempts) fail(address string, e *kverr.Error, next action) {
	a.tried = append(a.tried, address)
	if i := slices.IndexFunc(a.failures, func(f failure) bool { return f.address == address }); i >= 0 {
		if a.best == a.failures[i].err && errors.Is(a.best, errSlowDNS) { // the lookup has ended, or e says the same
			a.best = nil
		}
		a.failures[i].err = e
	} else {
		a.failures = append(a.failures, failure{address, e})
	}
	a.worthRetrying = a.worthRetrying || next != skipAddress
	if next == backOff || next == renewSession {
		a.askedToPause = e
	}
	a.mayHaveSucceeded = a.mayHaveSucceeded || e.Outcome != kverr.NotDone
	// An empty node knows less about the cluster than a member that has answered at another address.
	isBest := func(f failure) bool { return f.err == a.best }
	knowsLess := e.Is(kverr.ErrWaiting) && slices.ContainsFunc(a.failures, isBest) && !isCutShort(a.best)
	if e.Reason != kverr.ErrUnreachable.Reason && (a.best == nil || !isCutShort(e)) && !knowsLess {
		a.best = e
	}
}

// actionAfter is decide for an attempt at q that has failed with e, with the exceptions that the options of q ask for.
func (a *attempts) actionAfter(q *request, e *kverr.Error) action {
	if q.transfersLeadership {
		a.noteFailedTransfer(e)
	}
	if q.AttemptTimeout > 0 && errors.Is(e, kverr.ErrOverloaded) {
		return a.afterFullMember(q.Resumes)
	}
	return decide(q.Kind, e)
}

// noteFailedTransfer notes whether a transfer of leadership may still take effect after an attempt has failed.
func (a *attempts) noteFailedTransfer(e *kverr.Error) {
	switch {
	case e.Is(kverr.ErrTransferring): // the leader says "not done" only so that the client tries again
		a.mayHaveSucceeded = true
	case e.Is(kverr.ErrNodeUnreachable): // the leader says "unknown" if any of its requests may have arrived
		a.mayHaveSucceeded = false
	}
}

// maxFullAnswers is how often a member may lack the room for a new stream before the request fails. The member may not
// have noticed yet that other streams have ended.
const maxFullAnswers = 4

// afterFullMember returns what to do when a member has no room for a stream without a deadline, such as a watch. The
// streams that take the room may last for ever, so waiting for it would hang.
func (a *attempts) afterFullMember(resumes bool) action {
	a.fullAnswers++
	switch {
	case resumes:
		return tryNext
	case a.fullAnswers < maxFullAnswers:
		return backOff
	default:
		return giveUp
	}
}

// answered reports whether a member has answered an attempt.
func (a *attempts) answered() bool { return a.best != nil && !errors.Is(a.best, errSlowDNS) }

// unreachableFor is called after a round. It reports whether no member was reached for so long; 0
// is for ever.
func (a *attempts) unreachableFor(timeout time.Duration) bool {
	if timeout == 0 || a.best != nil {
		return false
	}
	if a.since.IsZero() {
		a.since = time.Now()
		return false
	}
	return time.Since(a.since) >= timeout
}

// sum returns one error for all attempts: the last one that a member returned or, if none answered,
// ErrUnreachable. Its text has the error of each address.
func (a *attempts) sum() *kverr.Error {
	one := len(a.failures) == 1
	switch {
	case a.best == nil && one:
		return a.unreachable("cannot reach " + a.list(nil))
	case a.best == nil:
		return a.unreachable(kverr.ErrUnreachable.Text + ": " + a.list(nil))
	case one && !a.worthRetrying:
		return a.best.Withf("%s", a.list(nil))
	case !slices.ContainsFunc(a.failures, failure.isAboutAddress):
		return a.best
	}
	best := a.best
	if best.Is(kverr.ErrNoLeader) && a.manyAreEmpty() {
		best = best.WithAdvice("An election may never succeed, because nodes have no data. See `health`.")
	}
	if others := a.list(a.best); others != "" {
		return best.Withf("%s (%s)", best.Error(), others)
	}
	return best.Withf("%s", a.list(nil))
}

// manyAreEmpty reports whether at least half of the addresses have answered that they belong to no cluster.
func (a *attempts) manyAreEmpty() bool {
	empty := 0
	for _, f := range a.failures {
		if f.err.Is(kverr.ErrWaiting) {
			empty++
		}
	}
	return 2*empty >= len(a.failures)
}

// unreachable returns ErrUnreachable with a text that lists the failures. If the last one comes with advice, it stays the
// cause, and so does the refusal of the only address.
func (a *attempts) unreachable(text string) *kverr.Error {
	var cause error
	if n := len(a.failures); n > 0 {
		cause = a.failures[n-1].err.Unwrap()
	}
	if advice := kverr.AdviceOf(cause); advice != "" {
		// The text of a cause comes last, so the cause takes the rest of the list with it.
		if at := strings.LastIndex(text, ": "+cause.Error()); at >= 0 {
			rest := errors.New(text[at+len(": "):])
			return kverr.ErrUnreachable.Withf("%s", text[:at]).WithCause(kverr.Advise(rest, advice))
		}
	}
	if len(a.failures) == 1 && dial.IsRefused(cause) {
		return kverr.ErrUnreachable.Withf("%s", text).WithCause(cause)
	}
	return kverr.ErrUnreachable.Withf("%s", text)
}

// isAboutAddress reports whether the address is the reason.
func (f failure) isAboutAddress() bool {
	return decide(Read, f.err) == skipAddress || f.err.Reason == kverr.ErrUnreachable.Reason
}

// maxListed bounds the addresses in the text of an error.
const maxListed = 8

// list returns the error of each address, except for those that equal known. An error that several addresses share
// stands once.
func (a *attempts) list(known *kverr.Error) string {
	failures := slices.DeleteFunc(slices.Clone(a.failures), func(f failure) bool {
		return known != nil && errors.Is(f.err, known)
	})
	unlisted := max(0, len(failures)-maxListed)
	failures = failures[:len(failures)-unlisted]
	var parts []string
	for len(failures) > 0 {
		first := failures[0]
		var same []string
		failures = slices.DeleteFunc(failures[1:], func(f failure) bool {
			if f.repeats(first) {
				same = append(same, f.address)
			}
			return f.repeats(first)
		})
		text := first.address + ": " + first.err.Error()
		if len(same) > 0 {
			text += " (the same at " + strings.Join(same, ", ") + ")"
		}
		parts = append(parts, text)
	}
	if unlisted > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", unlisted))
	}
	return strings.Join(parts, "; ")
}

// repeats reports whether a failure says the same as another one. Nodes that wait for the same thing give the same
// advice, although each names itself in its text.
func (f failure) repeats(other failure) bool {
	bothWait := f.err.Is(kverr.ErrWaiting) && other.err.Is(kverr.ErrWaiting) && f.err.Advice == other.err.Advice
	return bothWait || f.err.Error() == other.err.Error()
}

// gaveUp is the error of a request that ended between two attempts because of err.
func (a *attempts) gaveUp(err error) *kverr.Error {
	switch {
	case len(a.failures) == 0 && err == ErrClosed:
		return errClosed()
	case len(a.failures) == 0:
		return neverSent(kverr.From(err), nil)
	case errors.Is(err, context.DeadlineExceeded):
		return a.sum()
	default:
		return a.sum().WithCause(err)
	}
}

// outOfTime is the error of a request that ended during its last attempt because of err.
func (a *attempts) outOfTime(q *request, last failure, next action, err error) *kverr.Error {
	switch {
	case last.err.Outcome == kverr.NotDone && len(a.failures) > 0:
		return a.gaveUp(err) // earlier failures say more
	case q.open != nil && q.open.hedged && a.answered() && !isCutShort(a.best):
		a.fail(last.address, last.err, next)
		return a.gaveUp(err) // so do the members that have answered meanwhile
	}
	return last.err
}

// outcome returns the last error e as that of the request. If an earlier attempt may have been
// successful, it proves nothing that the last one was not.
func (a *attempts) outcome(e *kverr.Error) *kverr.Error {
	if !a.mayHaveSucceeded || e.Outcome != kverr.NotDone || requestid.IsResult(e) {
		return e
	}
	return e.Withf("an earlier attempt may have succeeded; the last one failed: %s", e.Text).WithOutcome(kverr.Unknown)
}
