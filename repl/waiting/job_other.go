//go:build !unix

package waiting

import "io"

// isInBackground is false where there is no job control.
func isInBackground(io.Writer) bool { return false }
