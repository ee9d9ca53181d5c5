package keys

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // a bare machine has no zones
)

func TestParseTime(t *testing.T) {
	t.Parallel()
	zone, err := time.LoadLocation("America/Los_Angeles")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 1, 5, 20, 0, 0, 0, zone) // in UTC, it is the next day
	for text, want := range map[string]string{
		"10m":                         "2027-01-06T03:50:00Z",
		"1h30m":                       "2027-01-06T02:30:00Z",
		"10:30":                       "2027-01-05T18:30:00Z",
		"9:30:15":                     "2027-01-05T17:30:15Z",
		"03:50Z":                      "2027-01-06T03:50:00Z",
		"2027-01-03":                  "2027-01-03T08:00:00Z",
		"2027-01-03 09:12:40":         "2027-01-03T17:12:40Z",
		"2026-07-01T10:30":            "2026-07-01T17:30:00Z",
		"2027-01-05T10:30+01:00":      "2027-01-05T09:30:00Z",
		"2027-01-05T10:30:01.000002Z": "2027-01-05T10:30:01.000002Z",
		"2026-11-01T01:30":            "twice",
		"2026-11-01T01:30-07:00":      "2026-11-01T08:30:00Z",
		"2026-11-01T02:00":            "2026-11-01T10:00:00Z",
		"2026-03-08T02:30":            "skipped",
		"-10m":                        "not a time",
		"1.5":                         "not a time",
		"24:00":                       "not a time",
		"2027-02-30":                  "not a time",
		"10:30pm":                     "not a time",
	} {
		w, err := parseTime(text, now)
		got := w.at.UTC().Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		} else if w.isRelative() {
			got = now.Add(-w.ago).UTC().Format(time.RFC3339Nano)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func FuzzParseWhen(f *testing.F) {
	for _, text := range []string{"12", "10m", "10:30", "2027-01-05T10:30Z", "0001-01-01T00:00Z"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		w, err := parseWhen(text)
		isNumber := strings.Trim(text, "0123456789") == ""
		if err == nil && (isNumber != (w.time == "") || w.ago < 0) {
			t.Errorf("%q is read as %+v", text, w)
		}
		if err == nil && strings.ContainsAny(text, ":T") && w.isRelative() {
			t.Errorf("%q is read as a duration", text)
		}
	})
}

func TestAgeOfAVersion(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration]string{
		150 * time.Second: "2 min ago", 2 * time.Hour: "", -time.Hour: "",
	} {
		s := stamp{At: time.Now().Add(-age)}
		if want == "" {
			want = s.At.Format(time.DateTime)
		}
		if got := s.age(); got != want {
			t.Errorf("%v ago is %q, want %q", age, got, want)
		}
	}
}
