//go:build !unix

package safefile

import (
	"io/fs"
	"os"
)

// Copy does nothing: a new file has the rights of its directory.
func Copy(_, _ *os.File) error { return nil }

func refusePlanted(string) error { return nil }

func keepOwner(*os.File, string) error { return nil }

// IsOwn returns true.
func IsOwn(fs.FileInfo) bool { return true }
