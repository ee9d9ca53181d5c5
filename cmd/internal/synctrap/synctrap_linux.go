// Package synctrap has Linux stop the syncs of a program, until the parent of that program releases them. Unlike
// strace, it leaves all other system calls and all signals alone. See seccomp_unotify(2).
package synctrap

import (
	"context"
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Sync is a call of fsync or fdatasync that waits.
type Sync struct {
	// Thread is the directory in /proc of the calling thread, and File is the link there to what the thread syncs.
	Thread, File string

	listener int
	id       uint64
}

// Set traps the syncs of all programs that the calling goroutine starts from now on, and of their children. It calls
// handle for each sync, one at a time, until ctx ends. From then on, their syncs fail.
//
// The trap belongs to a thread, so Set locks the goroutine to its thread for good. Set fails before Linux 5.7, and in a
// process that is already in a trap.
func Set(ctx context.Context, handle func(Sync)) error {
	runtime.LockOSThread()
	listener, err := installFilter()
	if err != nil {
		return fmt.Errorf("trap the system calls of a child: %w", err)
	}
	go func() {
		defer unix.Close(listener)
		for ctx.Err() == nil {
			if sync, ok := receive(listener); ok {
				handle(sync)
			}
		}
	}()
	return nil
}

// Release lets the sync go ahead. It returns false if the thread has ended, or if a signal has interrupted the call.
// The thread then repeats the call.
func (s Sync) Release() bool {
	answer := struct { // struct seccomp_notif_resp
		id    uint64
		_     [12]byte
		flags uint32
	}{id: s.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	return ioctl(s.listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&answer))
}

// installFilter returns the descriptor on which the kernel reports the syncs.
func installFilter() (listener int, err error) {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// The second flag only makes Linux before 5.7 refuse the filter. Before 5.5, a call could not be released.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags,
		uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return 0, errno
	}
	return int(fd), nil
}

// receive returns the next sync, if one comes within 100 ms.
func receive(listener int) (Sync, bool) {
	var call struct { // struct seccomp_notif
		id     uint64
		thread uint32
		_      [20]byte
		args   [6]uint64
	}
	poll := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
	if _, err := unix.Poll(poll, 100); err != nil || poll[0].Revents&unix.POLLIN == 0 {
		return Sync{}, false
	}
	if !ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)) {
		return Sync{}, false
	}
	thread := fmt.Sprint("/proc/", call.thread)
	return Sync{Thread: thread, File: fmt.Sprint(thread, "/fd/", call.args[0]), listener: listener, id: call.id}, true
}

// ioctl makes that system call, and reports whether it has succeeded.
func ioctl(fd int, request uintptr, argument unsafe.Pointer) bool {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(argument))
		if errno != unix.EINTR {
			return errno == 0
		}
	}
}
