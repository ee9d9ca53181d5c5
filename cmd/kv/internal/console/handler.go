package console

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"kv/internal/words"
)

// handler turns the records of slog into the entries of a Console.
type handler struct {
	console *Console
	facts   []fact // of all its records
}

// Enabled implements slog.Handler.
func (handler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attributes []slog.Attr) slog.Handler {
	h.facts = slices.Concat(h.facts, factsOf(attributes))
	return h
}

// WithGroup implements slog.Handler. The log of a node has no groups.
func (h handler) WithGroup(string) slog.Handler { return h }

// Handle implements slog.Handler.
func (h handler) Handle(_ context.Context, r slog.Record) error {
	attributes := slices.Collect(r.Attrs)
	h.console.add(entry{
		time: r.Time, level: r.Level, message: r.Message,
		facts:    slices.Concat(h.facts, factsOf(attributes)),
		mismatch: slices.ContainsFunc(attributes, isMismatch),
	})
	return nil
}

// factsOf returns the attributes that have a value, as text.
func factsOf(attributes []slog.Attr) (facts []fact) {
	for _, a := range attributes {
		text := textOf(a.Value.Resolve())
		if text != "" {
			facts = append(facts, fact{a.Key, text})
		}
	}
	return facts
}

func textOf(value slog.Value) string {
	switch v := value.Any().(type) {
	case nil:
		return ""
	case time.Time:
		return v.Local().Format(time.DateTime)
	case time.Duration:
		return words.Duration(v)
	case []string:
		return strings.Join(v, ", ")
	default:
		return value.String()
	}
}
