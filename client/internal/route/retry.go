package route

import (
	"errors"
	"slices"

	"google.golang.org/grpc/codes"

	"kv/proto/kverr"
)

// Kind says what an attempt with an unknown outcome means for a request.
type Kind uint8

const (
	// Read changes nothing: it can be sent again.
	Read Kind = iota
	// Write has a request ID, so that the store executes it once: it can be sent again.
	Write
	// Once is a write without a request ID: it is not sent again if it may have been executed.
	Once
)

// action is what to do after a failed attempt.
type action uint8

const (
	// giveUp: return the error.
	giveUp action = iota
	// tryNext: try the next address; after the last one wait, and begin again.
	tryNext
	// skipAddress: as tryNext, but this address will not serve the request soon. If all are like
	// that, return the error.
	skipAddress
	// backOff: wait, and begin again.
	backOff
	// renewSession: send the write with another request ID, unless it may have been executed
	// already.
	renewSession
)

// wrongAddress are the errors of a node that does not serve this cluster.
var wrongAddress = []error{kverr.ErrNotKV, kverr.ErrWaiting, kverr.ErrRemoved, kverr.ErrClusterMismatch, kverr.ErrWrongReceiver,
	kverr.ErrUntrusted, kverr.ErrVersion}

// decide is the retry rule. It is pure.
func decide(k Kind, e *kverr.Error) action {
	switch {
	case k == Once && e.Outcome != kverr.NotDone:
		return giveUp
	case errors.Is(e, kverr.ErrInternal), isOneOf(e, wrongAddress):
		return skipAddress // an internal error may be that of one member only
	case errors.Is(e, kverr.ErrQuota), errors.Is(e, kverr.ErrTooManyLeases):
		return giveUp // waiting does not help
	case errors.Is(e, kverr.ErrSessionUnknown) && k == Write:
		return renewSession
	case e.Code == codes.ResourceExhausted:
		return backOff
	case e.Code == codes.Unavailable && (e.RetryAfter > 0 || errors.Is(e, kverr.ErrTransferring)):
		return backOff
	case e.Code == codes.Unavailable:
		return tryNext
	case k != Once && (e.Code == codes.Unknown || e.Code == codes.DeadlineExceeded || e.Code == codes.Canceled):
		return tryNext // the attempt was lost; the caller has looked at the deadline of the request
	default:
		return giveUp
	}
}

func isOneOf(e *kverr.Error, entries []error) bool {
	return slices.ContainsFunc(entries, func(entry error) bool { return errors.Is(e, entry) })
}

// isCutShort reports whether an attempt ended because its time was over.
func isCutShort(e *kverr.Error) bool {
	return e.Code == codes.DeadlineExceeded || e.Code == codes.Canceled
}

// judge turns the error of an attempt into one of package kverr. Errors of gRPC do not say whether
// the request was sent, and the outcome depends on it.
func judge(err error, read, sent bool, problem *kverr.Error) *kverr.Error {
	e := kverr.FromStatus(err)
	switch {
	case e.Outcome == kverr.NotDone:
		return e
	case !sent:
		return neverSent(e, problem)
	case read:
		return readLost(e)
	default:
		return e
	}
}

// neverSent is the error of a request that no member has received.
func neverSent(e *kverr.Error, problem *kverr.Error) *kverr.Error {
	switch {
	case errors.Is(e, kverr.ErrTimeout) && isLookup(problem):
		e = problem.WithCause(errSlowDNS)
	case errors.Is(e, kverr.ErrTimeout):
		e = e.Withf("timed out before the request was sent")
	case errors.Is(e, kverr.ErrCanceled):
		e = e.Withf("canceled before the request was sent")
	case errors.Is(e, kverr.ErrMessageTooLarge):
		e = kverr.ErrMessageTooLarge.Withf("the request is too large: %s", innermost(e))
	case errors.Is(e, kverr.ErrInternal):
		e = kverr.ErrInvalid.Withf("cannot encode the request: %s", innermost(e))
	case problem != nil:
		e = problem
	default:
		e = kverr.ErrUnreachable.Withf("%s", innermost(e))
	}
	return e.WithOutcome(kverr.NotDone)
}

func innermost(err error) error {
	for inner := err; inner != nil; inner = errors.Unwrap(inner) {
		err = inner
	}
	return err
}

// readLost is the error of a read without an answer. It changed nothing.
func readLost(e *kverr.Error) *kverr.Error {
	switch {
	case errors.Is(e, kverr.ErrTimeout):
		e = e.Withf("timed out waiting for an answer")
	case errors.Is(e, kverr.ErrCanceled):
		e = e.Withf("canceled while waiting for an answer")
	case errors.Is(e, kverr.ErrLostConnection):
		e = e.Withf("the connection broke before an answer came")
	case errors.Is(e, kverr.ErrShutdown):
		e = e.Withf("the member stopped before it answered")
	}
	return e.WithOutcome(kverr.NotDone)
}
