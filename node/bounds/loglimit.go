package bounds

import (
	"log/slog"
	"sync"
	"time"
)

// This file limits the rate of warnings that anyone can cause, so that they cannot fill a disk or hide the rest
// of the log.

// WarningsPerSecond is how many warnings a Logger logs in a second.
const WarningsPerSecond = 10

// Logger logs up to PerSecond warnings in a second, and counts the others. It is safe for concurrent use.
type Logger struct {
	to *slog.Logger

	mu              sync.Mutex // guards what follows
	since           time.Time  // when the current second began
	logged, omitted int
}

// NewLogger returns a Logger with a limit of its own.
func NewLogger(to *slog.Logger) *Logger { return &Logger{to: to} }

// Warn logs a warning, unless the limit is reached. The first one after a gap says in the attribute "omitted-before"
// how many were left out.
func (l *Logger) Warn(message string, attributes ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.since) > time.Second {
		l.since, l.logged = time.Now(), 0
	}
	if l.logged == WarningsPerSecond {
		l.omitted++
		return
	}
	if l.omitted > 0 {
		attributes = append(attributes, "omitted-before", l.omitted)
	}
	l.logged, l.omitted = l.logged+1, 0
	l.to.Warn(message, attributes...)
}
