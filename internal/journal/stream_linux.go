package journal

import (
	"fmt"
	"os"
	"syscall"
)

// isJournal reports whether a file is the stream that $JOURNAL_STREAM names by its device and inode. The variable alone
// proves nothing: a program inherits it also if its output is redirected.
func isJournal(f *os.File) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	stat := info.Sys().(*syscall.Stat_t)
	return os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}
