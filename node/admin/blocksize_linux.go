package admin

import (
	"cmp"
	"syscall"
)

// blockSize returns the unit of fs.Bavail, in bytes. On Linux, Bsize is only the best size of a transfer, which is 256
// times larger on virtiofs. It is the unit only if the file system reports no Frsize.
func blockSize(fs *syscall.Statfs_t) uint64 { return uint64(cmp.Or(fs.Frsize, fs.Bsize)) }
