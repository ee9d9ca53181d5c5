package job

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// Supervise is Run for a program that a command of the shell starts. The signals that would end this process go to the
// program, which decides how long it takes to end, even if such a signal also ends ctx. The program is stopped when ctx
// ends for another reason, and in any case when stop is closed.
func Supervise(ctx context.Context, cmd *exec.Cmd, stop <-chan struct{}) (code int, err error) {
	ending := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.Signal(1)) { // as by nohup
		ending = append(ending, syscall.Signal(1))
	}
	passed, seen := make(chan os.Signal, 8), make(chan os.Signal, 1)
	signal.Notify(passed, ending...)
	defer signal.Stop(passed)
	signal.Notify(seen, ending...)
	defer signal.Stop(seen)
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	defer context.AfterFunc(ctx, func() {
		signal.Stop(seen) // which waits until a signal has reached all its channels
		if len(seen) == 0 {
			end()
		}
	})()
	go func() {
		select {
		case <-stop:
			end()
		case <-running.Done():
		}
	}()
	return Run(running, cmd, passed)
}
