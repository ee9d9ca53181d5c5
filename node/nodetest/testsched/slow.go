package testsched

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// This file decides which tests `go test ./...` leaves to `make slow` and `make long`.

// Slow skips a test, unless go test has the flag -tags slow or -run. `make slow` finds its tests by this call, which
// is the first statement of the Test function. CI runs them on each change.
func Slow(t *testing.T) {
	t.Helper()
	if IsLong() { // a long test may also run this one as a subtest
		return
	}
	requireTestFunction(t, "Slow")
	if !hasSlowTag() && flag.Lookup("test.run").Value.String() == "" {
		t.Skip("-tags slow runs it, and so does any -run that matches")
	}
}

// hasSlowTag reports whether the test binary was built with the tag slow. It asks the binary, because a file with that
// tag in this package would make Go compile all tests twice.
func hasSlowTag() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), "slow")
	})
}

// Long skips a test unless KV_LONG is set. `make long` finds its tests by this call, which is the first statement
// of the Test function.
func Long(t *testing.T) {
	t.Helper()
	requireTestFunction(t, "Long")
	if !IsLong() {
		t.Skip("`make long` runs it")
	}
}

// Size returns the size of a test: full if KV_LONG is set, else sample. `make long` finds the test by this call, which
// is in the Test function itself.
func Size[T any](t *testing.T, sample, full T) T {
	t.Helper()
	requireTestFunction(t, "Size")
	if IsLong() {
		return full
	}
	return sample
}

// IsLong reports whether KV_LONG is set. It is for a TestMain; `make long` finds no test by it.
func IsLong() bool { return os.Getenv("KV_LONG") != "" }

// requireTestFunction fails a test unless its Test function has called the caller, which has that name.
func requireTestFunction(t *testing.T, name string) {
	t.Helper()
	caller, _, _, _ := runtime.Caller(2)
	if !strings.HasSuffix(runtime.FuncForPC(caller).Name(), "."+t.Name()) {
		t.Fatalf("make would not find this test: call testsched.%s in the Test function itself", name)
	}
}
