package main

import (
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// endWithParent lets a process end when this one does. It does not get the Ctrl-C of the
// terminal: this program stops it in order.
func endWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// cpuOf returns the processor time that a process has used.
func cpuOf(pid int) (time.Duration, bool) {
	// The clock that clock_getcpuclockid(3) returns. /proc has only hundredths of a second.
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t)
	return time.Duration(t.Nano()), pid != 0 && err == nil
}

// memoryDisk reports whether dir is in memory, where a sync costs nothing.
func memoryDisk(dir string) bool {
	const tmpfs = 0x01021994
	var s syscall.Statfs_t
	return syscall.Statfs(dir, &s) == nil && s.Type == tmpfs
}
