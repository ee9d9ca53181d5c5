package safefile

import (
	"errors"
	"io/fs"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryWaitsOnlyForABusyFile(t *testing.T) {
	busy := errors.New("busy")
	for _, c := range []struct {
		failure, want error
		lasts, takes  time.Duration
	}{
		{busy, nil, 700 * time.Millisecond, 700 * time.Millisecond},
		{busy, busy, time.Hour, busyTime},
		{fs.ErrNotExist, fs.ErrNotExist, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			call := func() error {
				if time.Since(began) < c.lasts {
					return c.failure
				}
				return nil
			}
			err := retry(call, func(err error) bool { return errors.Is(err, busy) })
			if took := time.Since(began); !errors.Is(err, c.want) || took < c.takes || took > c.takes*11/10 {
				t.Errorf("%v for %s: got %v after %s", c.failure, c.lasts, err, took)
			}
		})
	}
}
