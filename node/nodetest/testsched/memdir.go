package testsched

import "os"

// This file puts the temporary directories of tests into memory, where files are created, synced and removed
// faster than on a disk.

// shared is a file system in memory on Linux.
const shared = "/dev/shm"

// UseMemoryDir makes the directories of testing.T.TempDir, and all others that os.MkdirTemp chooses, be in memory. A
// TestMain calls it. It does nothing if TMPDIR is set, or if /dev/shm is missing, has less than 2 GiB free, or cannot
// run programs. In a container, for example, /dev/shm has 64 MB by default.
func UseMemoryDir() {
	if os.Getenv("TMPDIR") != "" || !suitsTests(shared) {
		return
	}
	dir, err := os.MkdirTemp(shared, "kv-probe-*")
	if err != nil {
		return
	}
	if os.Remove(dir) == nil {
		os.Setenv("TMPDIR", shared)
	}
}
