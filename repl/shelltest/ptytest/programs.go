//go:build unix || windows

package ptytest

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/term"
)

// Programs are small programs for tests, such as an editor or a pager, by their names. The test binary plays them, so
// they work on every system. A program that returns an error has the exit code 1.
type Programs map[string]func(args []string) error

// Play runs one of the programs and exits, if this process was started under the name of that program. Call it first in
// TestMain.
func (p Programs) Play() {
	program, ok := p[strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")]
	if !ok {
		return
	}
	if err := program(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Cat is a program that copies its input to its output.
func Cat([]string) error {
	_, err := io.Copy(os.Stdout, os.Stdin)
	return err
}

// PathWith returns a setting of the variable PATH in which each of these names starts the test binary.
func PathWith(t testing.TB, names ...string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range names {
		if err := install(self, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return "PATH=" + dir + string(os.PathListSeparator) + os.Getenv("PATH")
}

// install gives a program another name. On Windows it makes a copy, because a link needs a privilege.
func install(program, name string) error {
	if runtime.GOOS != "windows" {
		return os.Symlink(program, name)
	}
	content, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	return os.WriteFile(name+".exe", content, 0o700)
}

// OpenKeyboard opens the terminal of this process for reading, even if its standard input is a pipe.
func OpenKeyboard() (*os.File, error) {
	if runtime.GOOS == "windows" {
		return os.OpenFile("CONIN$", os.O_RDWR, 0)
	}
	return os.OpenFile("/dev/tty", os.O_RDWR, 0)
}

// ReadTyped reads a row from the terminal of this process, and does not show it. It returns "" if that fails.
func ReadTyped() string {
	keyboard, err := OpenKeyboard()
	if err != nil {
		return ""
	}
	defer keyboard.Close()
	if runtime.GOOS == "windows" {
		row, _ := term.ReadPassword(int(keyboard.Fd()))
		return string(row)
	}
	// Here the terminal has no echo anyway. Its settings stay, so that the row ends only if it is not in raw mode.
	row, _ := bufio.NewReader(keyboard).ReadString('\n')
	return strings.TrimSuffix(row, "\n")
}
