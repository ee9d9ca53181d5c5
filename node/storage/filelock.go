//go:build !js

package storage

import "github.com/gofrs/flock"

// fileLock keeps other processes out of a data directory.
type fileLock = flock.Flock

func newFileLock(path string) *fileLock { return flock.New(path) }
