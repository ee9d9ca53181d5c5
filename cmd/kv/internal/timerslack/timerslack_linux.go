package timerslack

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	kernelDefault = 50 * time.Microsecond
	// raised is far below the timeouts of a node. A quarter of it saves about half as much processor time.
	raised = time.Millisecond
	// minPendingSignals leaves room for a signal to each thread, beside those of the user's other processes.
	minPendingSignals = 1024
)

// Raise raises the timer slack of all threads, and thereby of those that start later. It changes nothing if
//   - the operator has chosen a slack, for example with TimerSlackNSec of systemd;
//   - there is only one processor, because all goroutines then wait for the monitor whenever the log is synced;
//   - Go cannot make a system call on all threads, as in a program that is linked with cgo.
func Raise() {
	if current() != kernelDefault || runtime.GOMAXPROCS(0) == 1 || !canQueueSignals() {
		return
	}
	// After an error, all threads have the slack that they had before.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(raised), 0)
}

// canQueueSignals reports whether `ulimit -i` allows the signals that AllThreadsSyscall sends to the threads. If the
// kernel refused one, that function would wait for ever.
func canQueueSignals() bool {
	var limit unix.Rlimit
	return unix.Getrlimit(unix.RLIMIT_SIGPENDING, &limit) == nil && limit.Cur >= minPendingSignals
}

// current returns the slack of the calling thread, or 0 if it is not known.
func current() time.Duration {
	ns, _ := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	return time.Duration(ns)
}
