package safefile

import (
	"os"

	"golang.org/x/sys/unix"
)

// copyACL copies what setfacl sets. Most files have no list, and some file systems support none.
func copyACL(f, model *os.File) {
	const name = "system.posix_acl_access"
	list := make([]byte, 4<<10)
	switch n, err := unix.Fgetxattr(int(model.Fd()), name, list); err {
	case nil:
		_ = unix.Fsetxattr(int(f.Fd()), name, list[:n], 0)
	case unix.ENODATA:
		_ = unix.Fremovexattr(int(f.Fd()), name) // a new file has the default list of its directory
	}
}
