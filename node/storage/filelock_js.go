package storage

import (
	"os"
	"sync"
)

// heldLocks has the paths that are locked. That is enough in a browser tab, whose files no other process can see.
var heldLocks sync.Map

// fileLock keeps other nodes of the same tab out of a data directory.
type fileLock struct{ path string }

func newFileLock(path string) *fileLock { return &fileLock{path} }

// TryLock reports whether it got the lock.
func (l *fileLock) TryLock() (bool, error) {
	_, wasHeld := heldLocks.LoadOrStore(l.path, true)
	return !wasHeld, nil
}

// Unlock releases a lock that TryLock has got.
func (l *fileLock) Unlock() error {
	heldLocks.Delete(l.path)
	return nil
}

// isLocked reports whether a lock file is locked.
func isLocked(f *os.File) bool {
	_, held := heldLocks.Load(f.Name())
	return held
}
