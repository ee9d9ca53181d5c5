package safefile

import (
	"io"
	"os"
)

// FileOf returns the temporary file behind the writer of WriteFile.
func FileOf(w io.Writer) *os.File { return w.(*replacement).file }
