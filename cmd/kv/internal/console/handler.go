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
	group   string // the names of the open groups, each followed by a dot
}

// Enabled implements slog.Handler.
func (handler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attributes []slog.Attr) slog.Handler {
	h.facts = slices.Concat(h.facts, factsOf(h.group, attributes))
	return h
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	h.group = within(h.group, name)
	return h
}

// Handle implements slog.Handler.
func (h handler) Handle(_ context.Context, r slog.Record) error {
	attributes := slices.Collect(r.Attrs)
	h.console.add(entry{
		time: r.Time, level: r.Level, message: r.Message,
		facts:    slices.Concat(h.facts, factsOf(h.group, attributes)),
		mismatch: slices.ContainsFunc(attributes, isMismatch),
	})
	return nil
}

// within returns the prefix of the keys in a group that is a part of another one.
func within(outer, name string) string {
	if name == "" {
		return outer
	}
	return outer + name + "."
}

// factsOf returns the attributes that have a value, as text.
func factsOf(group string, attributes []slog.Attr) (facts []fact) {
	for _, a := range attributes {
		value := a.Value.Resolve()
		if value.Kind() == slog.KindGroup {
			facts = append(facts, factsOf(within(group, a.Key), value.Group())...)
			continue
		}
		text := textOf(value)
		if text != "" {
			facts = append(facts, fact{group + a.Key, text})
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
