//go:build !unix

package main

import "os"

// isForegroundJob is false where process groups cannot tell.
func isForegroundJob(*os.File, int) bool { return false }
