// Package moment reads the times that people type, and writes times so that they can be typed again.
package moment

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/internal/words"
)

// Time is a time as a person has given it: a span before now, or a date and a clock. The zero value is now.
type Time struct {
	Ago time.Duration
	At  time.Time // in the zone in which it was read
}

// IsRelative reports whether the time is given by Ago, and not by At.
func (t Time) IsRelative() bool { return t.At == time.Time{} }

// ErrNoTime is the error for a text that has none of the forms of a time.
var ErrNoTime = errors.New("not a time such as 10m, 10:30 or 2027-01-05T10:30")

var (
	unixTime = words.Regexp(`^@\d+(\.\d+)?$`)
	// calendarTime has a date, a clock, and either the offset or the name of a zone. Each part is optional.
	calendarTime = words.Regexp(`^(\d{4}-\d\d-\d\d)?` +
		`(?:(?:^|[T ])(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?))?` +
		`(?:(Z|[+-]\d\d| ?[+-]\d\d:?\d\d)| (\S+))?$`)
	days = words.Regexp(`^(\d+(?:\.\d+)?)d(\d.*)?$`)
)

// Parse reads a time such as 10m, 10:30, 2027-01-05T10:30+01:00 or @1799403177. A time stands for its beginning, so
// 10:30 is 10:30:00.000. Without a date it is of today, and without a zone it is local time.
func Parse(text string) (Time, error) { return parse(text, time.Now(), localZone) }

func parse(text string, now time.Time, local func() (*time.Location, error)) (Time, error) {
	if ago, ok := ParseDuration(text); ok {
		return Time{Ago: ago}, nil
	}
	if unixTime.MatchString(text) {
		sinceEpoch, ok := ParseDuration(text[1:] + "s")
		if !ok {
			return Time{}, errors.New("after @ come the seconds since 1970, as `date +%s` prints them")
		}
		return Time{At: time.Unix(0, int64(sinceEpoch))}, nil
	}
	parts := calendarTime.FindStringSubmatch(text)
	if parts == nil || parts[1]+parts[2] == "" {
		return Time{}, ErrNoTime
	}
	date, clock, offset, zoneName := parts[1], parts[2], strings.TrimSpace(parts[3]), parts[4]
	zone, err := local()
	switch {
	case offset != "":
		zone, err = fixedZone(offset)
	case zoneName == "UTC":
		zone, err = fixedZone("Z")
	}
	if err != nil {
		return Time{}, err
	}
	if date == "" {
		date = now.In(zone).Format(time.DateOnly)
	}
	wall, err := parseAny(date+" "+clock, "2006-01-02 ", "2006-01-02 15:04", time.DateTime)
	if err != nil {
		return Time{}, err
	}
	at, err := inZone(wall, zone, zoneName)
	return Time{At: at}, err
}

// parseAny reads a text that has one of the layouts.
func parseAny(text string, layouts ...string) (time.Time, error) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, ErrNoTime
}

// fixedZone returns the zone of an offset such as Z, +01 or +01:00.
func fixedZone(offset string) (*time.Location, error) {
	t, err := parseAny(offset, "Z07:00", "Z0700", "Z07")
	_, seconds := t.Zone()
	if seconds == 0 {
		return time.FixedZone("UTC", 0), err
	}
	return time.FixedZone("", seconds), err
}

// inZone returns the moment at which the clocks of a zone show what wall shows in UTC. When summer time begins or ends,
// they show some times never, and some twice. Unless name is "", the zone must then have that name, such as CEST.
func inZone(wall time.Time, zone *time.Location, name string) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := wall.Add(near).In(zone).Zone()
		at := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		actualName, actualOffset := at.Zone()
		if actualOffset == offset && (name == "" || name == actualName) {
			found = append(found, at)
		}
	}
	found = slices.CompactFunc(found, time.Time.Equal)
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) == 2:
		const text = "the clocks have shown that time twice, because summer time ended; write %s or %s"
		return time.Time{}, fmt.Errorf(text, found[0].Format(time.RFC3339Nano), found[1].Format(time.RFC3339Nano))
	case name != "":
		return time.Time{}, ErrNoTime
	}
	return time.Time{}, errors.New("the clocks have skipped that time, because summer time began")
}

// ParseDuration reads a time span that is not negative, such as 30s, 1.5h or 1d12h. A day has 24 hours.
func ParseDuration(text string) (_ time.Duration, ok bool) {
	if parts := days.FindStringSubmatch(text); parts != nil {
		text = strings.Repeat(parts[1]+"h", 24) + parts[2] // ParseDuration adds the parts, and notices an overflow
	}
	d, err := time.ParseDuration(text)
	return d, err == nil && d >= 0
}

// Join returns the time that words begin with, and how many of the words it takes. That is more than one for
// `2027-01-05 10:30 UTC` without quotes. If the words begin with no time, it is the first word.
func Join(words []string) (text string, taken int) {
	const mostWords = 3                       // a date, a clock and a zone
	if !strings.ContainsAny(words[0], ":-") { // the usual revision or duration
		return words[0], 1
	}
	anyZone := func() (*time.Location, error) { return time.Local, nil }
	for n := min(len(words), mostWords); n > 1; n-- {
		text = strings.Join(words[:n], " ")
		if _, err := parse(text, time.Now(), anyZone); !errors.Is(err, ErrNoTime) {
			return text, n
		}
	}
	return words[0], 1
}
