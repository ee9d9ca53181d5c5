package route

import (
	"testing"
	"testing/synctest"
	"time"

	"kv/internal/mux"
)

func TestLongTimeoutDoesNotDelayTheNextAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for timeout, want := range map[time.Duration]time.Duration{
			4 * time.Second: 2 * time.Second,
			time.Hour:       10 * time.Second,
		} {
			q := request{Options: Options{Kind: Write}, call: new(mux.Call), end: time.Now().Add(timeout)}
			if got := q.hedgeDelay(true, func() bool { return true }); got != timeout/2 {
				t.Errorf("with a timeout of %s the leader gets %s", timeout, got)
			}
			if got := q.hedgeDelay(true, func() bool { return false }); got != want {
				t.Errorf("with a timeout of %s the next attempt begins after %s, want %s", timeout, got, want)
			}
		}
	})
}
