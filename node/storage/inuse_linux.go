package storage

import (
	"os"

	"golang.org/x/sys/unix"
)

// showInUse lets isLocked see that a lock file is locked, until f is closed. On Linux, F_GETLK does not see the lock of
// flock(2), so the file gets a second lock, of the kind that it sees. That one is shared, and so keeps nobody out.
func showInUse(f *os.File) {
	// It fails on NFS, where both locks are of one kind, so that F_GETLK sees the first.
	_ = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK})
}
