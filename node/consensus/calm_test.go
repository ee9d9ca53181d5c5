package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCalmAfterFalseAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c calmness
		var disturbed time.Time
		expect := func(after time.Duration, calm bool) {
			t.Helper()
			time.Sleep(after)
			if got := c.isCalm(disturbed); got != calm {
				t.Fatalf("calm after %v: %v", after, got)
			}
		}
		expect(0, true)
		c.noteFalseAlarm()
		expect(59*time.Minute, false)
		disturbed = time.Now() // the hour begins anew
		expect(59*time.Minute, false)
		expect(2*time.Minute, true)
		disturbed = time.Now() // the false alarm is forgotten
		expect(59*time.Second, false)
		expect(2*time.Second, true)
	})
}
