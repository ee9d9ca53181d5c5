//go:build !windows

package owner

func isBusy(error) bool { return false }
