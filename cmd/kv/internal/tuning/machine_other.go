//go:build !linux && !darwin && !windows

package tuning

func machineMemory() uint64 { return 0 }
