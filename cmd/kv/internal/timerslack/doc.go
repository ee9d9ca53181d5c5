// Package timerslack lets Linux end the sleeps of a node's threads a little late, which saves processor time.
//
// The monitor thread of the Go runtime (sysmon) sleeps for 20 µs at a time, and for longer only while no thread blocks
// in a system call. A node that syncs its log blocks all the time, so the monitor wakes up thousands of times a second.
// The runtime has no setting for that, but the kernel may extend each sleep by the thread's timer slack; see
// PR_SET_TIMERSLACK(2const). A thread that waits for the network, the disk or another thread still wakes up at once.
package timerslack
