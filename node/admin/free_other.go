//go:build !linux && !darwin && !windows

package admin

func freeBytes(string) *uint64 { return nil }
