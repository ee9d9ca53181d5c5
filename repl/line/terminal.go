package line

import (
	"os"

	"github.com/chzyer/readline"
	"golang.org/x/term"
)

// IsTerminal reports whether a stream, such as os.Stdout, is a terminal.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Size returns the size of a terminal, or 0, 0 if it is unknown or the stream is no terminal.
func Size(stream any) (columns, rows int) {
	if f, ok := stream.(*os.File); ok {
		columns, rows, _ = term.GetSize(int(f.Fd())) // 0, 0 after an error
	}
	return columns, rows
}

// DisableEcho stops a terminal from showing what is typed, until restore is called. Ctrl-C still works. It
// does nothing if the stream is no terminal.
func DisableEcho(stream any) (restore func()) {
	f, ok := stream.(*os.File)
	if !ok {
		return func() {}
	}
	before, err := readline.GetState(int(f.Fd()))
	if err != nil {
		return func() {}
	}
	turnOffEcho(f)
	return func() { _ = readline.Restore(int(f.Fd()), before) }
}
