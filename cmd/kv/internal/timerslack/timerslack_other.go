//go:build !linux

package timerslack

// Raise does nothing, because only Linux has a timer slack.
func Raise() {}
