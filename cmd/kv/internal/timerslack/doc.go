// Package timerslack lets Linux end the sleeps of a node's threads a little late, which saves processor time.
//
// The monitor thread of the Go runtime (sysmon) sleeps for 20 µs at a time, and for longer only while no thread blocks
// in a system call. A node that syncs its log blocks all the time, so the monitor wakes up thousands of times a second.
// The runtime has no setting for that, but the kernel may extend each sleep by the thread's timer slack; see
// PR_SET_TIMERSLACK(2const).
//
// The slack cannot be given to the monitor alone. Timers may fire later by as much, and so may the scheduler hand a
// goroutine from a busy processor to an idle one. docs/operate/performance.md has the effect on latency.
package timerslack
