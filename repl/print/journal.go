package print

import (
	"log/slog"
	"strings"

	"kv/internal/journal"
	"kv/internal/words"
)

// warningLabel matches the label with which the shell begins a warning, also after the FILE:LINE of a script.
var warningLabel = words.Regexp(`^(.*:\d+: )?warning: `)

// markWarning gives each line of a warning its journal.Prefix. It returns any other text as it is.
func (p *Printer) markWarning(text string) string {
	prefix := journal.Prefix(p.Out, slog.LevelWarn)
	if prefix == "" || !warningLabel.MatchString(Uncolored(text)) {
		return text
	}
	return prefix + strings.ReplaceAll(text, "\n", "\n"+prefix)
}

// errorPrefix returns the journal.Prefix of the lines of an error.
func (p *Printer) errorPrefix() string { return journal.Prefix(p.Out, slog.LevelError) }
