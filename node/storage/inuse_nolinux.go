//go:build !linux && !windows

package storage

import "os"

// showInUse does nothing, because isLocked sees the lock itself.
func showInUse(*os.File) {}
