//go:build unix

package main

import (
	"os/signal"
	"syscall"
)

// ignoreTerminal keeps the process running when its terminal closes, when the reader of its output ends, and when it
// writes from the background to a terminal that forbids it.
func ignoreTerminal() { signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGTTOU) }
