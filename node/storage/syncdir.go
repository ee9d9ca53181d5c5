//go:build !windows

package storage

import "os"

// syncDir makes the names in an open directory durable.
func syncDir(dir *os.File) error { return dir.Sync() }
