//go:build !linux && !darwin && !windows

package resources

func freeBytes(string) *uint64 { return nil }
