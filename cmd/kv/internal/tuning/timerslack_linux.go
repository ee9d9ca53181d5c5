package tuning

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file lets Linux end the sleeps of a node's threads a little late, which saves processor time.
//
// The monitor thread of the Go runtime (sysmon) sleeps for 20 µs at a time, and for longer only while no thread blocks
// in a system call. A node that syncs its log blocks all the time, so the monitor wakes up thousands of times a second.
// The runtime has no setting for that, but the kernel may extend each sleep by the thread's timer slack; see
// PR_SET_TIMERSLACK(2const).
//
// The slack cannot be given to the monitor alone. Timers may fire later by as much, and so may the scheduler hand a
// goroutine from a busy processor to an idle one. docs/operate/performance.md has the effect on latency.

const (
	kernelDefault = 50 * time.Microsecond
	// raised is far below the timeouts of a node. A quarter of it saves about half as much processor time.
	raised = time.Millisecond
	// minPendingSignals leaves room for a signal to each thread, beside those of the user's other processes.
	minPendingSignals = 1024
)

// RaiseTimerSlack raises the timer slack of all threads, and thereby of those that start later. It changes nothing if
//   - the operator has chosen a slack, for example with TimerSlackNSec of systemd;
//   - there is only one processor, because all goroutines then wait for the monitor whenever the log is synced;
//   - Go cannot make a system call on all threads, as in a program that is linked with cgo.
func RaiseTimerSlack() {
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
