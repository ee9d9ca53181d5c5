package safefile

import (
	"errors"

	"golang.org/x/sys/windows"
)

// isBusy reports whether an error may mean that another program has a file open. Access is also denied to the target
// of a rename while it is open, and to a file whose removal waits for its last handle. Such a file keeps its directory
// from being empty.
func isBusy(err error) bool {
	return errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED) ||
		errors.Is(err, windows.ERROR_DIR_NOT_EMPTY) || errors.Is(err, windows.ERROR_USER_MAPPED_FILE)
}
