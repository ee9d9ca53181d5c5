package job

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"time"
)

// Terms say how long a job may run.
type Terms struct {
	// Stop, once it is closed, ends the job; may be nil.
	Stop <-chan struct{}
	// LockTTL is the time to live of the lock under which the job runs, 0 for none. Under a lock, the job consists of
	// all descendants of the program, and it ends if this process is stopped for so long that the lock may expire.
	LockTTL time.Duration
	// Series, unless it is nil, has the helpers of the previous job, and keeps them for the next.
	Series *Series

	linger time.Duration // how long the job's other processes may go on after the program has exited
}

// lingerTime is the linger of a job that Supervise runs.
const lingerTime = 10 * time.Second

// Run runs cmd as a job and returns the exit code of its program, or 128 plus the number of the signal that has killed
// it. It passes on the signals of the channel, and those that would not end this process. The end of ctx ends the job.
// If cmd.Path has no slash, it is looked up in the PATH of the program.
func Run(ctx context.Context, cmd *exec.Cmd, signals <-chan os.Signal) (code int, err error) {
	return run(ctx, cmd, signals, Terms{})
}

// Supervise is Run for a program that a command of the shell starts. The signals that would end this process go to the
// program, which decides how long it takes to end, even if such a signal also ends ctx. The job ends when ctx ends for
// another reason.
//
// After the program has exited, the job's other processes have 10 s to finish. If one in the program's own group has
// to be ended then, or under a lock one in its session, a program that has succeeded counts as failed.
func Supervise(ctx context.Context, cmd *exec.Cmd, terms Terms) (code int, err error) {
	passed, seen := make(chan os.Signal, 8), make(chan os.Signal, 1)
	signal.Notify(passed, endingSignals()...)
	defer signal.Stop(passed)
	signal.Notify(seen, endingSignals()...)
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
	terms.linger = lingerTime
	return run(running, cmd, passed, terms)
}
