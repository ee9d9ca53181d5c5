package kverr

import "errors"

// Advise returns err with advice: whole sentences that say what a person should do. It is for any error, and changes
// neither its text nor what errors.Is and errors.As find. If err is nil or advice is empty, it returns err.
//
// Only the advice of Error.WithAdvice crosses the network.
func Advise(err error, advice string) error {
	if err == nil || advice == "" {
		return err
	}
	return &advised{err, advice}
}

// AdviceOf returns what a person should do about err, or "" if err does not say. The advice of the last call of Advise
// comes first, because its caller knew most. Otherwise it is the Advice of the Error that err is or wraps.
func AdviceOf(err error) string {
	if own, ok := errors.AsType[advisor](err); ok {
		return own.Advice()
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Advice
	}
	return ""
}

// advisor is an error with advice. It is an interface because the errors of other programs may have the method, too.
type advisor interface {
	error
	Advice() string
}

type advised struct {
	error
	advice string
}

func (a *advised) Advice() string { return a.advice }
func (a *advised) Unwrap() error  { return a.error }
