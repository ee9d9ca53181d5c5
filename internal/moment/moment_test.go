package moment

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // a bare machine has no zones
)

func zoneNamed(t *testing.T, name string) (*time.Location, func() (*time.Location, error)) {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone, func() (*time.Location, error) { return zone, nil }
}

func TestParse(t *testing.T) {
	t.Parallel()
	zone, local := zoneNamed(t, "America/Los_Angeles")
	now := time.Date(2027, 1, 5, 20, 0, 0, 0, zone) // in UTC, it is the next day
	for text, want := range map[string]string{
		"10m":                         "2027-01-06T03:50:00Z",
		"1h30m":                       "2027-01-06T02:30:00Z",
		"1d":                          "2027-01-05T04:00:00Z",
		"1.5d30m":                     "2027-01-04T15:30:00Z",
		"10:30":                       "2027-01-05T18:30:00Z",
		"9:30:15":                     "2027-01-05T17:30:15Z",
		"03:50Z":                      "2027-01-06T03:50:00Z",
		"03:50 UTC":                   "2027-01-06T03:50:00Z",
		"10:30 PST":                   "2027-01-05T18:30:00Z",
		"2027-01-03":                  "2027-01-03T08:00:00Z",
		"2027-01-03-05:00":            "2027-01-03T05:00:00Z",
		"2027-01-03 09:12:40":         "2027-01-03T17:12:40Z",
		"2026-07-01T10:30":            "2026-07-01T17:30:00Z",
		"2027-01-05T10:30+01:00":      "2027-01-05T09:30:00Z",
		"2027-01-05T10:30+0100":       "2027-01-05T09:30:00Z",
		"2027-01-05T10:30+01":         "2027-01-05T09:30:00Z",
		"2027-01-05 10:30:01 -0330":   "2027-01-05T14:00:01Z",
		"2027-01-05T10:30:01,5+00:00": "2027-01-05T10:30:01.5Z",
		"2027-01-05T10:30:01.000002Z": "2027-01-05T10:30:01.000002Z",
		"@1799403177":                 "2027-01-08T10:12:57Z",
		"@1799403177.000000001":       "2027-01-08T10:12:57.000000001Z",
		"@1799403177000":              "seconds since 1970",
		"2026-11-01T01:30":            "twice",
		"2026-11-01T01:30-07:00":      "2026-11-01T08:30:00Z",
		"2026-11-01 01:30 PST":        "2026-11-01T09:30:00Z",
		"2026-11-01T02:00":            "2026-11-01T10:00:00Z",
		"2026-03-08T02:30":            "skipped",
		"":                            "not a time",
		"Z":                           "not a time",
		"-10m":                        "not a time",
		"1d-1h":                       "not a time",
		"999999d":                     "not a time",
		"1.5":                         "not a time",
		"24:00":                       "not a time",
		"2027-02-30":                  "not a time",
		"10:30pm":                     "not a time",
		"10:30 CET":                   "not a time",
		"10:30+99":                    "not a time",
	} {
		parsed, err := parse(text, now, local)
		got := parsed.At.UTC().Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		} else if parsed.IsRelative() {
			got = now.Add(-parsed.Ago).UTC().Format(time.RFC3339Nano)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestTZ(t *testing.T) {
	for tz, want := range map[string]string{
		"Asia/Tokyo": "2027-01-05T01:30:00Z", ":Asia/Tokyo": "2027-01-05T01:30:00Z", "UTC": "2027-01-05T10:30:00Z",
		"JST-9": "names no time zone", "Asia/Tokio": "names no time zone",
	} {
		t.Setenv("TZ", tz)
		parsed, err := Parse("2027-01-05T10:30")
		got := parsed.At.UTC().Format(time.RFC3339)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("TZ=%s: got %s, want %s", tz, got, want)
		}
		for _, text := range []string{"10m", "10:30Z", "10:30 UTC", "10:30+09:00", "@1799403177"} {
			if _, err := Parse(text); err != nil {
				t.Errorf("TZ=%s: %s needs no local zone, but: %v", tz, text, err)
			}
		}
	}
}

func TestDescribe(t *testing.T) {
	t.Parallel()
	zone, local := zoneNamed(t, "Asia/Tokyo")
	now := time.Date(2027, 1, 5, 15, 40, 20, 5, zone)
	for text, want := range map[string]string{
		"90m":              "1 h 30 min ago",
		"1500ms":           "1.5 s ago",
		"10:30":            "10:30 JST, 5 h 10 min ago",
		"01:30Z":           "01:30 UTC, 5 h 10 min ago",
		"07:39:05.25+01":   "07:39:05.25 +0100, 1 min 14 s ago",
		"2027-01-03T10:30": "2027-01-03 10:30 JST, 2 d 5 h 10 min ago",
		"18:00":            "18:00 JST, 2 h 19 min from now",
	} {
		parsed, err := parse(text, now, local)
		if got := parsed.Describe(now); err != nil || got != want {
			t.Errorf("%s is %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"2027-01-08 10:30:05":          "2027-01-08 10:30:05",
		"2027-01-08 10:30:05 +0100 a/": "2027-01-08 10:30:05 +0100",
		"10:30 UTC -prefix":            "10:30 UTC",
		"2027-01-08 shop/":             "2027-01-08",
		"10:30 APP_":                   "10:30",
		"10:30 +20":                    "10:30",
		"10:30Z UTC":                   "10:30Z",
		"12 10:30":                     "12",
	} {
		if got, taken := Join(strings.Fields(line)); got != want || taken != len(strings.Fields(want)) {
			t.Errorf("%s begins with %q, of %d words; want %q", line, got, taken, want)
		}
	}
}

// Whichever zone shows a time, and whichever zone reads it, the result is less than a millisecond after the original.
func TestShownTimeIsReadBack(t *testing.T) {
	t.Parallel()
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	names := []string{"UTC", "America/Los_Angeles", "America/Sao_Paulo", "Asia/Kathmandu", "Australia/Lord_Howe"}
	endOfSummer := time.Date(2026, 11, 1, 9, 0, 0, 0, time.UTC) // in Los Angeles
	for range 2000 {
		within := []time.Duration{time.Millisecond, time.Hour, 365 * 24 * time.Hour}[random.IntN(3)]
		written := endOfSummer.Add(time.Duration(random.Int64N(int64(2*within))) - within)
		shownIn, sameZone := zoneNamed(t, names[random.IntN(len(names))])
		_, otherZone := zoneNamed(t, names[random.IntN(len(names))])
		written = written.In(shownIn)
		now := written.Add(time.Duration(random.Int64N(int64(48 * time.Hour))))
		described, _, _ := strings.Cut(Time{At: written}.Describe(now), ",")
		for text, local := range map[string]func() (*time.Location, error){
			Format(written):                  otherZone,
			written.Format(time.RFC3339Nano): otherZone, // JSON, CSV and the plain format
			described:                        sameZone,
		} {
			read, err := parse(text, now, local)
			if late := read.At.Sub(written); err != nil || late < 0 || late >= time.Millisecond {
				t.Fatalf("seed %d: %v is shown as %q, which is read as %v, %v", seed, written, text, read.At, err)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"1d2h", "10:30 UTC", "2027-01-05T10:30Z", "0001-01-01T00:00Z", "@1.5"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := Parse(text)
		isAbsolute := strings.ContainsAny(strings.TrimLeft(text, "-"), ":-@")
		if err == nil && (parsed.Ago < 0 || parsed.IsRelative() == isAbsolute) {
			t.Errorf("%q is read as %+v", text, parsed)
		}
		if _, taken := Join(strings.Split(text, " ")); taken > 1 && strings.Count(text, " ") == taken-1 {
			if errors.Is(err, ErrNoTime) {
				t.Errorf("%q is joined, but is no time", text)
			}
		}
	})
}
