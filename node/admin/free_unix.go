//go:build linux || darwin

package admin

import "syscall"

// fewInodes is about the number of files that a member may create before it deletes others.
const fewInodes = 64

// freeBytes returns the space that a user other than root may fill in the file system of a directory, nil if that is
// not known. Without inodes there is none.
func freeBytes(dir string) *uint64 {
	var fs syscall.Statfs_t
	switch {
	case syscall.Statfs(dir, &fs) != nil || fs.Blocks == 0: // some file systems report no size
		return nil
	case fs.Files > 0 && fs.Ffree < fewInodes:
		return new(uint64)
	default:
		return new(fs.Bavail * blockSize(&fs))
	}
}
