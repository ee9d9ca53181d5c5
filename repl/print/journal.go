package print

import (
	"io"
	"log/slog"
	"strings"

	"kv/internal/words"
	"kv/repl/job"
)

// JournalPrefix returns "<4>" for a warning and "<3>" for an error, if w is standard error and that leads to systemd's
// journal, which takes them as the priority of a line. Otherwise it returns "". A writer that passes its text on to
// standard error says so with a method Unwrap() io.Writer.
func JournalPrefix(w io.Writer, level slog.Level) string {
	if wrapper, ok := w.(interface{ Unwrap() io.Writer }); ok {
		w = wrapper.Unwrap()
	}
	return job.JournalPrefix(w, level)
}

// warningLabel matches the label with which the shell begins a warning, also after the FILE:LINE of a script.
var warningLabel = words.Regexp(`^(.*:\d+: )?warning: `)

// markWarning gives each line of a warning its JournalPrefix. It returns any other text as it is.
func (p *Printer) markWarning(text string) string {
	prefix := JournalPrefix(p.Out, slog.LevelWarn)
	if prefix == "" || !warningLabel.MatchString(Uncolored(text)) {
		return text
	}
	return prefix + strings.ReplaceAll(text, "\n", "\n"+prefix)
}

// errorPrefix returns the JournalPrefix of the lines of an error.
func (p *Printer) errorPrefix() string { return JournalPrefix(p.Out, slog.LevelError) }
