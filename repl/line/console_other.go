//go:build !windows

package line

import (
	"io"
	"os"
	"os/exec"

	"github.com/chzyer/readline"
)

// systemKeys adds to keys what only the people on this system expect.
var systemKeys map[string]rune

// keyboard returns what a terminal sends. Readline learns of a new size from a signal.
func keyboard(in *os.File, _ func()) io.Reader { return in }

// makeRaw makes a terminal send each key at once, and not show it.
func makeRaw(in, _ *os.File) error {
	_, err := readline.MakeRaw(int(in.Fd()))
	return err
}

func turnOffEcho(terminal *os.File) {
	stty := exec.Command("stty", "-echo", "-echonl") // the system calls differ between systems
	stty.Stdin = terminal
	_ = stty.Run() // without stty, keys show between the output
}
