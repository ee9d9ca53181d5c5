package timerslack

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	kernelDefault = 50 * time.Microsecond
	// raised is the precision that Go's timers have in an idle process anyway.
	raised = time.Millisecond
)

// Raise raises the timer slack of all threads, and thereby of those that start later. It changes nothing if
//   - the operator has chosen a slack, for example with TimerSlackNSec of systemd;
//   - there is only one processor, because all goroutines then wait for the monitor whenever the log is synced;
//   - the program is linked with cgo, where Go cannot make a system call on all threads.
func Raise() {
	if current() != kernelDefault || runtime.GOMAXPROCS(0) == 1 {
		return
	}
	// After an error, all threads have the slack that they had before.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(raised), 0)
}

// current returns the slack of the calling thread, or 0 if it is not known.
func current() time.Duration {
	ns, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	return time.Duration(ns)
}
