package admin

import "syscall"

// blockSize returns the unit of fs.Bavail, in bytes.
func blockSize(fs *syscall.Statfs_t) uint64 { return uint64(fs.Bsize) }
