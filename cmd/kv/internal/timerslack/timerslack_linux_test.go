package timerslack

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
		before, want time.Duration
	}{
		{"default", 2, kernelDefault, raised},
		{"chosen by the operator", 2, 10 * time.Microsecond, 10 * time.Microsecond},
		{"one processor", 1, kernelDefault, kernelDefault},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(c.processors))
			_, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(c.before), 0)
			if errno == syscall.ENOTSUP { // linked with cgo, as for the race detector
				c.want = current()
			} else if errno != 0 {
				t.Fatal(errno)
			}
			Raise()
			for _, got := range slackOfThreads(16) {
				if got != c.want {
					t.Fatalf("a thread has a slack of %v, want %v", got, c.want)
				}
			}
		})
	}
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
