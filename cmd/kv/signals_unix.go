//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"
)

// ignoreTerminal keeps the process running when its terminal closes, when the reader of its output ends, and when it
// writes from the background to a terminal that forbids it.
func ignoreTerminal() { signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGTTOU) }

// endingSignals returns the signals that end -serve, and that -run passes on.
func endingSignals() []os.Signal {
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // as by nohup
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
