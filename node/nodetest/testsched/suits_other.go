//go:build !linux

package testsched

// suitsTests is false, because only Linux is known to keep /dev/shm in memory.
func suitsTests(string) bool { return false }
