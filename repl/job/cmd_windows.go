package job

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/windows"
)

// DefaultEditor is the editor of a person who has chosen none.
const DefaultEditor = "notepad"

// ShellCommand returns a call that runs a line. It ignores the arguments, because a line of cmd.exe has none.
func ShellCommand(line string, _ ...string) *exec.Cmd {
	shell := cmp.Or(os.Getenv("ComSpec"), "cmd.exe")
	cmd := exec.Command(shell)
	// cmd.exe does not understand the quoting of package exec. With /s it removes the outer quotes, and leaves the rest
	// as it is. /d turns off the AutoRun commands of the registry, whose output would mix with that of the line.
	line = strings.TrimSpace(line)
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `"` + shell + `" /d /s /c "` + line + `"`}
	if strings.Contains(line, "\n") {
		cmd.Err = errors.New("cmd.exe would run only the first of these lines; join them with &&, or use a batch file")
	}
	return cmd
}

// Interactive returns the line that runs the program of a setting such as $PAGER.
func Interactive(setting string) string {
	program, arguments := split(setting)
	if !strings.ContainsAny(program, ` /\`) { // cmd.exe does not find its own commands in quotes
		return program + arguments
	}
	return `"` + filepath.FromSlash(program) + `"` + arguments
}

// Editor returns a call that opens a file in the editor of a setting such as $EDITOR. Package exec cannot pass on the
// lock of the file's directory.
func Editor(setting, file string, _ *os.File) *exec.Cmd {
	return ShellCommand(Interactive(setting) + ` "` + file + `"`)
}

// ProgramName returns the name of the program in a setting that is not blank: less for `C:\bin\less.exe -S`.
func ProgramName(setting string) string {
	program, _ := split(setting)
	return strings.TrimSuffix(strings.ToLower(filepath.Base(program)), ".exe")
}

// WasInterrupted reports whether the exit code of a line means that Ctrl-C has ended it. Other high codes are failures,
// such as 9009 for a program that does not exist.
func WasInterrupted(code int) bool { return windows.NTStatus(code) == windows.STATUS_CONTROL_C_EXIT }

// split divides a setting into a program and the text after it. The program may stand in quotes. Without quotes, a path
// such as C:\Program Files\Vim\vim.exe goes on up to the first space at which it names a program.
func split(setting string) (program, arguments string) {
	setting = strings.TrimSpace(setting)
	for _, quote := range []string{`"`, "'"} { // settings that were written for Git have single quotes
		if rest, quoted := strings.CutPrefix(setting, quote); quoted {
			program, arguments, _ = strings.Cut(rest, quote)
			return program, arguments
		}
	}
	for end, r := range setting + " " {
		if r != ' ' {
			continue
		}
		if _, err := exec.LookPath(setting[:end]); err == nil {
			return setting[:end], setting[end:]
		}
	}
	program, _, _ = strings.Cut(setting, " ")
	return program, setting[len(program):]
}
