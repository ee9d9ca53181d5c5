package admin

import "golang.org/x/sys/windows"

// freeBytes returns the space that this user may fill on the volume of a directory, nil if that is not known.
func freeBytes(dir string) *uint64 {
	name, err := windows.UTF16PtrFromString(dir + `\`) // the name of a share needs the backslash
	if err != nil {
		return nil
	}
	var free uint64
	if windows.GetDiskFreeSpaceEx(name, &free, nil, nil) != nil {
		return nil
	}
	return &free
}
