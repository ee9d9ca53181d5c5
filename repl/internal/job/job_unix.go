//go:build unix

package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// graceTime is how long the processes that a program leaves behind have between SIGTERM and SIGKILL.
const graceTime = 2 * time.Second

// watchdogScript kills the process group that the last line of its input names. The input ends with this process, so
// also after SIGKILL.
const watchdogScript = `while read -r line; do group=$line; done; [ -z "$group" ] || kill -s KILL -- "-$group"`

// Run starts cmd and returns its exit code, which is 128 plus the number of the signal that has killed it. It passes on
// signals, and also SIGTSTP, SIGUSR1 and SIGUSR2. When the program or ctx ends, Run ends all processes of the group.
func Run(ctx context.Context, cmd *exec.Cmd, signals <-chan os.Signal) (code int, err error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	watchdog := exec.Command("/bin/sh", "-c", watchdogScript, "kv-watchdog")
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // signals for our group must not reach it
	groups, err := watchdog.StdinPipe()
	if err != nil {
		return 0, err
	}
	if err := watchdog.Start(); err != nil {
		return 0, err
	}
	defer watchdog.Wait()
	defer groups.Close()

	own := make(chan os.Signal, 8)
	signal.Notify(own, syscall.SIGTSTP, syscall.SIGUSR1, syscall.SIGUSR2)
	defer signal.Stop(own)
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, graceTime
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	j := job(cmd.Process.Pid)
	fmt.Fprintln(groups, int(j))
	end := sync.OnceFunc(j.end)
	defer context.AfterFunc(ctx, end)()
	ended := make(chan struct{})
	go j.pass(signals, own, ended)
	status, err := j.wait()
	close(ended)
	if foreground() == int(j) {
		takeTerminal()
	}
	end()
	fmt.Fprintln(groups) // the ID may be used again
	_ = cmd.Wait()       // only releases resources: wait has taken the status
	if status.Signaled() {
		return 128 + int(status.Signal()), err
	}
	return status.ExitStatus(), err
}

// job is the ID of a process group, and of the child that leads it. It gets the terminal only when it needs it. Until then
// Ctrl-C reaches whoever has started kv, and several runs can share a terminal.
type job int

func (j job) signal(s syscall.Signal) error { return syscall.Kill(-int(j), s) }

// pass passes signals on until ended is closed.
func (j job) pass(given, own <-chan os.Signal, ended <-chan struct{}) {
	for {
		var s os.Signal
		select {
		case s = <-given:
		case s = <-own:
		case <-ended:
			return
		}
		_ = j.signal(s.(syscall.Signal)) // it may just have ended
		if s != syscall.SIGTSTP {
			_ = j.signal(syscall.SIGCONT) // a stopped process handles no signal
		}
	}
}

// wait waits until the leader of the group has ended.
func (j job) wait() (status syscall.WaitStatus, err error) {
	for {
		_, err := syscall.Wait4(int(j), &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil || !status.Stopped():
			return status, err
		default:
			j.stopped(status.StopSignal())
		}
	}
}

// stopped does for a job that has stopped what a shell would do.
func (j job) stopped(by syscall.Signal) {
	switch by {
	case syscall.SIGTTIN, syscall.SIGTTOU:
		if setForeground(int(j)) != nil { // no shell can bring us to the foreground
			_ = j.signal(syscall.SIGHUP)
		}
	case syscall.SIGTSTP:
		suspend()
	default:
		return
	}
	_ = j.signal(syscall.SIGCONT)
}

// end ends the processes of the group.
func (j job) end() {
	_ = j.signal(syscall.SIGTERM)
	_ = j.signal(syscall.SIGCONT)
	for end := time.Now().Add(graceTime); j.signal(0) == nil && time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond)
	}
	_ = j.signal(syscall.SIGKILL)
}
