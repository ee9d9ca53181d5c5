package testsched

import "golang.org/x/sys/unix"

// minFreeBytes has to be enough for all packages that go test runs at the same time.
const minFreeBytes = 2 << 30

// suitsTests reports whether the file system of a directory has enough room, and can run the programs that tests write.
func suitsTests(dir string) bool {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil {
		return false
	}
	return fs.Bavail*uint64(fs.Bsize) >= minFreeBytes && fs.Flags&unix.ST_NOEXEC == 0
}
