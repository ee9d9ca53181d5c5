//go:build unix

package safefile

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// hold locks a new file or directory, and returns a second descriptor that keeps the lock after f is closed. It returns
// nil if the file system has no locks, and errTaken if removeUnlessHeld was faster.
func hold(f *os.File) (*os.File, error) {
	err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, errTaken
	}
	if err != nil {
		return nil, nil
	}
	if _, err := os.Lstat(f.Name()); errors.Is(err, fs.ErrNotExist) {
		return nil, errTaken
	}
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "lock", Path: f.Name(), Err: err}
	}
	return os.NewFile(uintptr(fd), f.Name()), nil
}

// removeUnlessHeld removes a file or directory on which no process has the lock of hold.
func removeUnlessHeld(path string) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer f.Close()
	// NFS gives an exclusive lock only to a writer. So a file gets a shared lock there. A directory stays, because hold
	// could not lock it.
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if info, statErr := f.Stat(); errors.Is(err, unix.EBADF) && statErr == nil && !info.IsDir() {
		err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	}
	if err == nil {
		_ = os.RemoveAll(path)
	}
}
