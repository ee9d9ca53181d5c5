//go:build !js

package repl

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"kv/repl/print"
)

// This file is about a person who types while the answers go to a pipe, as in `kv playground | tee notes`.

// pipePause lets the program behind the pipe show an answer before the next prompt appears.
const pipePause = 50 * time.Millisecond

// outlivePipe lets the answers go on at the terminal if the pipe fails, until restore is called. A Ctrl-C that
// cancels a command also ends tee, and that must not end the shell and its playground.
func outlivePipe(answers *print.Printer, terminal io.Writer) (restore func()) {
	pipe := answers.Out
	answers.Out = &fallback{first: pipe, terminal: terminal}
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE) // a write then fails, and does not end the process
	return func() {
		signal.Stop(broken)
		answers.Out = pipe
	}
}

// fallback writes to first until that fails, and from then on to the terminal.
type fallback struct {
	first, terminal io.Writer
	failed          atomic.Bool
}

// Write implements io.Writer.
func (f *fallback) Write(p []byte) (int, error) {
	if !f.failed.Load() {
		n, err := f.first.Write(p)
		if err == nil {
			return n, nil
		}
		f.failed.Store(true)
		fmt.Fprintf(f.terminal, "The output has ended (%v), so answers appear here from now on.\n", err)
	}
	return f.terminal.Write(p)
}
