package script

import (
	"io"
	"os"

	"kv/repl/command"
)

// This file keeps the answers that command.Command.Secret marks from other users.

func (c *call) isSecret() bool { return c.Secret != nil && c.parsed != nil && c.Secret(c.parsed) }

// privateCat is `cat` for sh, with makeFilePrivate for its output.
const privateCat = `umask 077; { { [ ! -f /dev/fd/1 ] || chmod go= /dev/fd/1; } && cat; }`

// makeFilePrivate takes the rights of the group and of others away from an output that is a regular file.
func makeFilePrivate(out io.Writer) error {
	file, isFile := out.(*os.File)
	if !isFile || onWindows { // there, a file has the rights of its directory
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 == 0 {
		return nil
	}
	if err := file.Chmod(info.Mode().Perm() & 0o700); err != nil {
		return command.Misuse("the answer is secret, but other users could read the file that it "+
			"goes to (%v); write it to a file that you own", err)
	}
	return nil
}
