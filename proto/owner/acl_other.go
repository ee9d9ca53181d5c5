//go:build unix && !linux

package owner

import "os"

func copyACL(_, _ *os.File) {}
