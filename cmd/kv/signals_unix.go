//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"
	"time"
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

// ignoresInterrupt: this process was started with SIGINT ignored, as behind & in a script.
var ignoresInterrupt = signal.Ignored(syscall.SIGINT)

// dieOfInterrupt lets SIGINT kill this process. It returns if that cannot happen, as for process 1.
func dieOfInterrupt() {
	if ignoresInterrupt || os.Getpid() == 1 {
		return
	}
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
	time.Sleep(10 * time.Second) // another thread may get the signal
}
