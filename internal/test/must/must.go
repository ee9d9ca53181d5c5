// Package must ends a test if a step fails that the rest of the test depends on.
package must

import (
	"errors"
	"testing"
	"time"
)

// NoError ends the test if one of the errors is not nil.
func NoError(t testing.TB, errs ...error) {
	t.Helper()
	err := errors.Join(errs...)
	if err != nil {
		t.Fatal(err)
	}
}

// Get returns the result of a call, as in must.Get(os.ReadFile(name)). It panics if the call has failed.
func Get[T any](result T, err error) T {
	Do(err)
	return result
}

// Do is Get for a call without a result. Unlike NoError, it may run in any goroutine.
func Do(err error) {
	if err != nil {
		panic(err)
	}
}

// Eventually waits until a condition holds, and ends the test if that takes more than a minute.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited a minute for %s", what)
		}
	}
}
