// Package journal gives the lines on standard error a priority in systemd's journal. See sd-daemon(3).
package journal

import (
	"io"
	"log/slog"
	"os"
)

// Prefix returns the text that begins each line of a message of some level, and that the journal removes. It is ""
// below slog.LevelWarn, and unless w is standard error and that leads to the journal. A writer that passes its text on
// to standard error says so with a method Unwrap() io.Writer.
func Prefix(w io.Writer, level slog.Level) string {
	if wrapper, ok := w.(interface{ Unwrap() io.Writer }); ok {
		w = wrapper.Unwrap()
	}
	switch {
	case level < slog.LevelWarn || w != io.Writer(os.Stderr) || !isJournal(os.Stderr):
		return ""
	case level < slog.LevelError:
		return "<4>"
	default:
		return "<3>"
	}
}
