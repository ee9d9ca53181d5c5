//go:build !linux && !darwin

package main

func machineMemory() uint64 { return 0 }
