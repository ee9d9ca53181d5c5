//go:build !linux

package slowlink

import "time"

// alarm sleeps as precisely as the runtime does.
type alarm struct{}

func newAlarm() alarm { return alarm{} }

func (alarm) sleep(d time.Duration) { time.Sleep(d) }

func (alarm) close() {}
