package job

import (
	"io"
	"log/slog"
	"os"
)

// This file gives the lines on standard error a priority in systemd's journal. See sd-daemon(3).

// JournalPrefix returns the text that begins each line of a message of some level, and that the journal removes. It is
// "" below slog.LevelWarn, and unless w is standard error and that leads to the journal.
func JournalPrefix(w io.Writer, level slog.Level) string {
	switch {
	case level < slog.LevelWarn || w != io.Writer(os.Stderr) || !isJournal(os.Stderr):
		return ""
	case level < slog.LevelError:
		return "<4>"
	default:
		return "<3>"
	}
}
