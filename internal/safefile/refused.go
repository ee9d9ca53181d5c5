package safefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// Explain adds the user of the process to an error with which the system has refused access to a file. A service often
// runs as another user than its operator assumes. place says where the process works, as in "data directory /srv/kv".
// Any other error is returned as it is.
func Explain(err error, place string) error {
	if !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) {
		return err
	}
	return fmt.Errorf("%w (%s, user %s)", err, place, userName())
}

// userName returns the name of the process's user, or its number if it has no name, as in a container.
func userName() string {
	id := strconv.Itoa(os.Geteuid())
	u, err := user.LookupId(id)
	if os.Geteuid() < 0 { // Windows has no such numbers
		u, err = user.Current()
	}
	if err != nil {
		return id
	}
	return u.Username
}
