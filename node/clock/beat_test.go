package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestChecksMeet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const period = 250 * time.Millisecond
		time.Sleep(7 * time.Millisecond)
		first := time.Now().Add(UntilBeat(period))
		time.Sleep(100 * time.Millisecond)
		if time.Sleep(UntilBeat(period)); !time.Now().Equal(first) {
			t.Errorf("a later check wakes %v after the first", time.Since(first))
		}
		if next := UntilBeat(period); next != period {
			t.Errorf("the next check is in %v", next)
		}
	})
}
