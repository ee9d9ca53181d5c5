package main

import (
	"os"
	"os/signal"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ownerTime is how long a child in kv's own process group is left to the code that may have started it.
const ownerTime = time.Second

// collectOrphans does the duty of process 1, if kv is that, as in a container: it collects the orphans that the kernel
// hands to it, which would stay zombies.
//
// It must not take the status of a pager, an editor or a program behind |, for which other code waits. These are in
// kv's own process group. kv needs the status of no other child.
func collectOrphans() {
	if os.Getpid() != 1 {
		return
	}
	children := make(chan os.Signal, 1)
	signal.Notify(children, syscall.SIGCHLD)
	for {
		child := endedChild()
		if child == 0 {
			<-children
			continue
		}
		if group, _ := syscall.Getpgid(child); group == syscall.Getpgrp() {
			time.Sleep(ownerTime)
		}
		_, _ = syscall.Wait4(child, nil, syscall.WNOHANG, nil) // fails if its owner has collected it
	}
}

// endedChild returns a child that has ended, without collecting it; 0 if there is none.
func endedChild() int {
	var info unix.Siginfo
	if unix.Waitid(unix.P_ALL, 0, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) != nil {
		return 0
	}
	type childInfo struct { // the beginning of siginfo_t, whose union package unix leaves out
		_   [3]int32
		_   [0]uintptr
		pid int32
	}
	return int((*childInfo)(unsafe.Pointer(&info)).pid)
}
