//go:build !linux

package tuning

// RaiseTimerSlack does nothing, because only Linux has a timer slack.
func RaiseTimerSlack() {}
