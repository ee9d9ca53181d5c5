package moment

import (
	"fmt"
	"strings"
	"time"
)

// Format writes a time in its own zone as one word, such as 2027-01-05T10:30:05.124+01:00. It rounds up to a
// millisecond, so that Parse never reads the time of a write as a time before that write.
func Format(t time.Time) string {
	return t.Add(time.Millisecond - 1).Format("2006-01-02T15:04:05.000Z07:00")
}

// Describe says how a time was understood, such as "10:30 UTC, 5 h 10 min ago". A relative time is just "10 min ago",
// because it does not depend on this machine's clock.
func (t Time) Describe(now time.Time) string {
	if t.IsRelative() {
		return span(t.Ago) + " ago"
	}
	layout := "15:04:05.999999999 MST"
	if t.At.Second() == 0 && t.At.Nanosecond() == 0 {
		layout = "15:04 MST"
	}
	if t.At.Format(time.DateOnly) != now.In(t.At.Location()).Format(time.DateOnly) {
		layout = time.DateOnly + " " + layout
	}
	age := now.Sub(t.At)
	unit := time.Second
	if age.Abs() >= time.Hour {
		unit = time.Minute
	}
	if age < 0 {
		return t.At.Format(layout) + ", " + span(age.Abs().Truncate(unit)) + " from now"
	}
	return t.At.Format(layout) + ", " + span(age.Truncate(unit)) + " ago"
}

// span writes a duration such as "5 h 10 min" or "1.5 s".
func span(d time.Duration) string {
	var parts []string
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "d"}, {time.Hour, "h"}, {time.Minute, "min"}} {
		if d >= unit.length {
			parts = append(parts, fmt.Sprintf("%d %s", d/unit.length, unit.name))
			d %= unit.length
		}
	}
	if d > 0 || len(parts) == 0 {
		parts = append(parts, fmt.Sprintf("%g s", d.Seconds()))
	}
	return strings.Join(parts, " ")
}
