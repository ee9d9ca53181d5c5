package tuning

import "golang.org/x/sys/unix"

// machineMemory returns the bytes of physical memory, 0 if they are unknown.
func machineMemory() uint64 {
	bytes, _ := unix.SysctlUint64("hw.memsize")
	return bytes
}
