package command

import (
	"testing"
	"time"
)

func TestSeconds(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{"60": time.Minute, "1.5": 1500 * time.Millisecond, "5m": 5 * time.Minute, "5ms": 5 * time.Millisecond} {
		if got, err := Seconds(text); got != want || err != nil {
			t.Errorf("%q is %s (%v), want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1", "1m5", "99999999999999999999"} {
		if got, err := Seconds(text); err == nil {
			t.Errorf("%q is %s", text, got)
		}
	}
}
