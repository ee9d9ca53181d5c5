//go:build !windows

package job

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// DefaultEditor is the editor of a person who has chosen none.
const DefaultEditor = "vi"

// ShellCommand returns a call that runs a line. args are the $1, $2 … of the line.
func ShellCommand(line string, args ...string) *exec.Cmd {
	args = append([]string{"-c", line, "sh"}, args...)
	cmd := exec.Command("sh", args...)
	if cmd.Err != nil && os.Getenv("PATH") == "" { // as under `env -i`
		cmd = exec.Command("/bin/sh", args...)
	}
	return cmd
}

// Interactive returns the line that runs the program of a setting such as $PAGER. The shell survives the signals of
// keys that are meant for that program.
func Interactive(setting string) string { return "trap : INT QUIT; " + setting }

// Editor returns a call that opens a file in the editor of a setting such as $EDITOR. The editor inherits lock, unless
// that is nil, because the editor may outlive this process.
func Editor(setting, file string, lock *os.File) *exec.Cmd {
	cmd := exec.Command("sh", "-c", Interactive(setting)+` "$@"`, setting, file)
	if lock != nil {
		cmd.ExtraFiles = []*os.File{lock}
	}
	return cmd
}

// ProgramName returns the name of the program in a setting that is not blank: less for "/usr/bin/less -S".
func ProgramName(setting string) string { return filepath.Base(strings.Fields(setting)[0]) }

// WasInterrupted reports whether the exit code of a line means that a signal, such as that of Ctrl-C, has ended it.
func WasInterrupted(code int) bool { return code < 0 || code >= 128 }
