package owner

import (
	"os"

	"golang.org/x/sys/unix"
)

// copyACL copies what setfacl sets. Most files have no list, and some file systems support none.
func copyACL(f, model *os.File) {
	const name = "system.posix_acl_access"
	list := make([]byte, 4<<10)
	if n, err := unix.Fgetxattr(int(model.Fd()), name, list); err == nil {
		_ = unix.Fsetxattr(int(f.Fd()), name, list[:n], 0)
	}
}
