package tuning

import "golang.org/x/sys/unix"

// machineMemory returns the bytes of physical memory, 0 if they are unknown.
func machineMemory() uint64 {
	var info unix.Sysinfo_t
	_ = unix.Sysinfo(&info)
	return uint64(info.Totalram) * uint64(info.Unit)
}
