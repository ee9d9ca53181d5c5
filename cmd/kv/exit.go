package main

import (
	"os"
	"os/signal"
	"sync/atomic"

	"kv/cmd/kv/internal/target"
)

// exitInterrupted is the exit code of a program that SIGINT has killed.
const exitInterrupted = 130

// gotInterrupt: this process has got SIGINT while noteInterrupts was on.
var gotInterrupt atomic.Bool

// noteInterrupts records SIGINT for exit, until stop is called. It catches the signal, so it is only for code that
// handles Ctrl-C.
func noteInterrupts() (stop func()) {
	got := make(chan os.Signal, 1)
	signal.Notify(got, os.Interrupt)
	return func() {
		signal.Stop(got)
		if len(got) > 0 {
			gotInterrupt.Store(true)
		}
	}
}

// exit ends the process. If Ctrl-C has ended the program of a command, the process dies of SIGINT, too. A shell shows
// the same exit code for that, but bash stops a script only for a command that the signal has killed.
func exit(code int) {
	target.RemoveCopies()
	if code == exitInterrupted && gotInterrupt.Load() {
		dieOfInterrupt()
	}
	os.Exit(code)
}
