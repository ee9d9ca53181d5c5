//go:build !linux && !darwin && !windows

package memory

func machineMemory() uint64 { return 0 }
