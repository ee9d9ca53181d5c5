//go:build !linux && !darwin

package memory

func machineMemory() uint64 { return 0 }
