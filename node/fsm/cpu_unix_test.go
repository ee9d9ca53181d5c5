//go:build unix

package fsm

import (
	"syscall"
	"testing"
	"time"
)

// cpu returns the CPU time of the process so far. On a machine that others use too it
// says more than the time that passes.
func cpu(b testing.TB) time.Duration {
	b.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
