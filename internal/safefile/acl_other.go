//go:build unix && !linux

package safefile

import "os"

func copyACL(_, _ *os.File) {}
