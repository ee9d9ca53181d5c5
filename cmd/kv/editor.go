package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"

	"kv/repl"
)

// editor opens $EDITOR for a single command on a terminal.
type editor struct {
	streams
	open   atomic.Bool // the editor has the terminal
	used   bool        // it was open, so a person is there
	edited []byte      // the latest text that the person has changed, nil for none
}

// Edit implements command.Person.
func (e *editor) Edit(name string, text []byte) ([]byte, error) {
	e.used = true
	e.open.Store(true)
	defer e.open.Store(false)
	edited, err := repl.EditFile(e.in.(*os.File), e.out.(*os.File), name, text)
	if edited != nil && !bytes.Equal(edited, text) {
		e.edited = edited
	}
	return edited, err
}

// interruptible returns a context that Ctrl-C ends, except while it is a key of the editor.
func (e *editor) interruptible(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	stopNoting := noteInterrupts()
	go func() {
		for range interrupts {
			if !e.open.Load() {
				cancel()
			}
		}
	}()
	return ctx, func() {
		stopNoting()
		signal.Stop(interrupts)
		close(interrupts)
		cancel()
	}
}

// rescue writes the edited text of a command that has failed to a file that only its owner can read, and says so.
func (e *editor) rescue() {
	if len(e.edited) == 0 {
		return
	}
	f, err := os.CreateTemp("", "kv-edit-")
	if err == nil {
		_, err = f.Write(e.edited)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		fmt.Fprintf(e.err, "Your text could not be saved: %v. It was:\n%q\n", err, e.edited)
		return
	}
	fmt.Fprintf(e.remarks(), "Your text is in %s; `kv put KEY -file FILE` stores a file.\n", f.Name())
}
