package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// datasync is fsync without the metadata that reading does not need.
func datasync(f *os.File) error { return unix.Fdatasync(int(f.Fd())) }

// readAhead advises the kernel that a file will be read from its beginning to its end.
func readAhead(f *os.File) {
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_SEQUENTIAL) // only advice
}

// startWriting makes the kernel start to write a part of a file to the disk.
func startWriting(f *os.File, offset, n int64) error {
	return syncRange(f, offset, n, unix.SYNC_FILE_RANGE_WRITE)
}

// finishWriting waits until a part of a file has been handed to the disk.
func finishWriting(f *os.File, offset, n int64) error {
	return syncRange(f, offset, n, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
}

// syncRange calls sync_file_range. A file system may not have it, or seccomp may refuse it: then the
// sync at the end does everything. Other errors count, since the kernel reports a failed write only once.
func syncRange(f *os.File, offset, n int64, flags int) error {
	for {
		err := unix.SyncFileRange(int(f.Fd()), offset, n, flags)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EINVAL), errors.Is(err, unix.ESPIPE),
			errors.Is(err, unix.EPERM):
			return nil
		}
		return err
	}
}
