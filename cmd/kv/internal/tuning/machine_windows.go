package tuning

import (
	"unsafe"

	"golang.org/x/sys/windows"
)

// machineMemory returns the bytes of physical memory, 0 if they are unknown.
func machineMemory() uint64 {
	var status struct { // MEMORYSTATUSEX
		length, _ uint32
		physical  uint64
		_         [6]uint64
	}
	status.length = uint32(unsafe.Sizeof(status))
	call := windows.NewLazySystemDLL("kernel32.dll").NewProc("GlobalMemoryStatusEx")
	_, _, _ = call.Call(uintptr(unsafe.Pointer(&status)))
	return status.physical
}
