package tuning

import (
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestRaise(t *testing.T) {
	for _, c := range []struct {
		name         string
		processors   int
		signals      uint64
		before, want time.Duration
	}{
		{"default", 2, minPendingSignals, kernelDefault, raised},
		{"chosen by the operator", 2, minPendingSignals, 10 * time.Microsecond, 10 * time.Microsecond},
		{"one processor", 1, minPendingSignals, kernelDefault, kernelDefault},
		{"ulimit -i 0", 2, 0, kernelDefault, kernelDefault},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(c.processors))
			_, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(c.before), 0)
			if errno == syscall.ENOTSUP { // linked with cgo, as for the race detector
				c.want = current()
			} else if errno != 0 {
				t.Fatal(errno)
			}
			limitPendingSignals(t, c.signals)
			RaiseTimerSlack()
			for _, got := range slackOfThreads(16) {
				if got != c.want {
					t.Fatalf("a thread has a slack of %v, want %v", got, c.want)
				}
			}
		})
	}
}

// limitPendingSignals sets `ulimit -i` until the test ends.
func limitPendingSignals(t *testing.T, n uint64) {
	var before unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_SIGPENDING, &before); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_SIGPENDING, &unix.Rlimit{Cur: n, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Setrlimit(unix.RLIMIT_SIGPENDING, &before) })
}

// slackOfThreads returns the slack of n different threads. Those that are missing are started.
func slackOfThreads(n int) []time.Duration {
	slacks := make([]time.Duration, n)
	var asked sync.WaitGroup
	asked.Add(n)
	for i := range slacks {
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			slacks[i] = current()
			asked.Done()
			asked.Wait()
		}()
	}
	asked.Wait()
	return slacks
}
