package consensus

import (
	"fmt"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// logger writes what the library logs to slog, at the debug level. It has the methods that the library calls; the
// others do nothing.
//
// The library logs each step and each retry, many of them as errors. What matters reaches the log once, on another way:
//   - elections, contact with followers, and snapshots that are sent or installed or fail to be, are events (Observer);
//   - a failure of the log or the vote ends the node (storage.Options.OnFatal);
//   - snapshots.take logs that a snapshot cannot be taken, and snapshotStore that one cannot be opened.
type logger struct {
	hclog.Logger
	to *slog.Logger
}

func newLogger(to *slog.Logger) hclog.Logger {
	return logger{hclog.NewNullLogger(), to.With("part", "raft")}
}

func (l logger) Debug(msg string, args ...any) { l.log(msg, args) }
func (l logger) Info(msg string, args ...any)  { l.log(msg, args) }
func (l logger) Warn(msg string, args ...any)  { l.log(msg, args) }
func (l logger) Error(msg string, args ...any) { l.log(msg, args) }

func (l logger) With(args ...any) hclog.Logger { return logger{l.Logger, l.to.With(args...)} }

func (l logger) log(msg string, args []any) {
	for i, arg := range args {
		if f, ok := arg.(hclog.Format); ok && len(f) > 0 {
			args[i] = format(f)
		}
	}
	l.to.Debug(msg, args...)
}

// format is a format and its arguments, which are formatted if the line is written.
type format hclog.Format

// LogValue implements slog.LogValuer.
func (f format) LogValue() slog.Value {
	return slog.StringValue(fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...))
}
