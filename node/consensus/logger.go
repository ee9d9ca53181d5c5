package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// logger writes what the library logs to slog. It has the methods that the library calls; the
// others do nothing.
type logger struct {
	hclog.Logger
	to *slog.Logger
}

func newLogger(to *slog.Logger) hclog.Logger {
	return logger{hclog.NewNullLogger(), to.With("part", "raft")}
}

func (l logger) Debug(msg string, args ...any) { l.log(slog.LevelDebug, msg, args) }
func (l logger) Info(msg string, args ...any)  { l.log(slog.LevelInfo, msg, args) }
func (l logger) Warn(msg string, args ...any)  { l.log(slog.LevelWarn, msg, args) }
func (l logger) Error(msg string, args ...any) { l.log(slog.LevelError, msg, args) }

func (l logger) With(args ...any) hclog.Logger { return logger{l.Logger, l.to.With(args...)} }

func (l logger) log(level slog.Level, msg string, args []any) {
	if isCatchingUp(msg, args) {
		level = min(level, slog.LevelInfo)
	}
	for i, arg := range args {
		if f, ok := arg.(hclog.Format); ok && len(f) > 0 {
			args[i] = format(f)
		}
	}
	l.to.Log(context.Background(), level, msg, args...)
}

// isCatchingUp reports whether a line is about a normal step of a member that lacks entries, as each new member does:
// it rejects an append, the leader goes back in its log or sends a snapshot, and it cannot start an election yet.
// The library logs these as warnings and errors, and has nothing but the message to tell them by.
func isCatchingUp(msg string, args []any) bool {
	switch msg {
	case "appendEntries rejected, sending older logs", "no known peers, aborting election":
		return true
	case "failed to get previous log", "failed to get log":
		return slices.ContainsFunc(args, func(arg any) bool {
			err, _ := arg.(error)
			return errors.Is(err, raft.ErrLogNotFound)
		})
	}
	return false
}

// format is a format and its arguments, which are formatted if the line is written.
type format hclog.Format

// LogValue implements slog.LogValuer.
func (f format) LogValue() slog.Value {
	return slog.StringValue(fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...))
}
