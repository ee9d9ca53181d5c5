//go:build !linux && !darwin

package resources

func freeBytes(string) *uint64 { return nil }
