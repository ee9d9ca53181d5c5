package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// endWithParent lets a process end when this one does. It does not get the Ctrl-C of the
// terminal: this program stops it in order.
func endWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// cpuOf returns the processor time that a process has used, or 0 if it does not run.
func cpuOf(pid int) time.Duration {
	// The clock that clock_getcpuclockid(3) returns. /proc has only hundredths of a second.
	var t unix.Timespec
	if pid == 0 || unix.ClockGettime(int32(^pid<<3|2), &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// memoryDisk reports whether dir is in memory, where a sync costs nothing.
func memoryDisk(dir string) bool {
	const tmpfs = 0x01021994
	var s syscall.Statfs_t
	return syscall.Statfs(dir, &s) == nil && s.Type == tmpfs
}

// runLine runs a line for sh, with its output into a pipe, and returns what the line and its programs have used.
//
// Linux counts the memory of a parent in the peak of its child. So the small sh forks the line and ends, and this
// process inherits the line.
func runLine(ctx context.Context, dir string, env []string, line string) (cost, error) {
	gate, open, err := os.Pipe()
	if err != nil {
		return cost{}, err
	}
	defer gate.Close()
	defer open.Close()
	var problems strings.Builder
	cmd := exec.Command("sh", "-ec", prelude+"{ read _ <&3 || :; "+line+"; } &")
	cmd.Dir, cmd.Env, cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = dir, env, []*os.File{gate}, io.Discard, &problems
	endWithParent(cmd)
	if err := cmp.Or(unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0), cmd.Start()); err != nil {
		return cost{}, err
	}
	group := -cmd.Process.Pid
	defer context.AfterFunc(ctx, func() { unix.Kill(group, unix.SIGKILL) })()
	cmd.Process.Wait()
	open.Close() // the line begins
	var status unix.WaitStatus
	var used unix.Rusage
	_, err = unix.Wait4(group, &status, 0, &used)
	cmd.Wait() // for the end of the output
	if err != nil || status != 0 {
		return cost{}, fmt.Errorf("%s has failed: %s", line, cmp.Or(problems.String(), fmt.Sprint(err)))
	}
	return cost{program: time.Duration(used.Utime.Nano() + used.Stime.Nano()), peakBytes: int64(used.Maxrss) << 10}, nil
}
