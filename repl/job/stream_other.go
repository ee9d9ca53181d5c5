//go:build !linux

package job

import "os"

func isJournal(*os.File) bool { return false }
