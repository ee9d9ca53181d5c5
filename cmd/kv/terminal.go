package main

import (
	"io"
	"os"
	"runtime"

	"github.com/mattn/go-runewidth"

	"kv/repl"
)

// In a Chinese, Japanese or Korean locale, runewidth counts two columns for letters such as Cyrillic ones, and for the
// lines of tables. Today's terminals give them one column in any locale, unless the person has chosen otherwise.
func init() {
	if os.Getenv("RUNEWIDTH_EASTASIAN") == "" {
		runewidth.DefaultCondition.EastAsianWidth = false
	}
}

// screen returns the terminal on which to prompt, or nil if standard input is not a terminal. The output need not be
// one, as in `kv playground 2>&1 | tee notes`. Call release after the last use of a screen.
func (s streams) screen() (screen *os.File, release func()) {
	if !repl.Terminal(s.in, s.in) {
		return nil, nil
	}
	for _, w := range []io.Writer{s.out, s.err} {
		if repl.Terminal(s.in, w) {
			return w.(*os.File), func() {}
		}
	}
	name := "/dev/tty"
	if runtime.GOOS == "windows" {
		name = "CONOUT$"
	}
	screen, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, nil
	}
	return screen, func() { _ = screen.Close() }
}
