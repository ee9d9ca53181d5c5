//go:build !linux && !darwin

package node

func freeBytes(string) *uint64 { return nil }
