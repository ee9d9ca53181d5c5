package ptytest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"github.com/charmbracelet/x/conpty"
	"golang.org/x/sys/windows"
)

// startOnDevice starts a program on a pseudo console. Unlike a terminal of these tests on Unix, the console shows the
// keys while a program reads a whole row.
func startOnDevice(t testing.TB, cmd *exec.Cmd, columns, rows int) device {
	t.Helper()
	if isPlainWine() {
		t.Skip("the console of Wine takes escape sequences for text; .ci/wine-tests builds one that passes them on")
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	console, err := conpty.New(columns, rows, 0)
	check(err)
	t.Cleanup(func() { _ = console.Close() })
	var keysHandle windows.Handle
	self := windows.CurrentProcess()
	check(windows.DuplicateHandle(
		self, windows.Handle(console.InPipeWriteFd()), self, &keysHandle, 0, false, windows.DUPLICATE_SAME_ACCESS))
	keys := os.NewFile(uintptr(keysHandle), "keys")

	job, err := windows.CreateJobObject(nil, nil)
	check(err)
	t.Cleanup(func() { _ = windows.CloseHandle(job) })
	launcher, err := os.Executable()
	check(err)
	id, process, err := console.Spawn(launcher, cmd.Args,
		&syscall.ProcAttr{Dir: cmd.Dir, Env: append(cmd.Environ(), programToLaunch+"="+cmd.Path)})
	check(err)
	defer windows.CloseHandle(windows.Handle(process))
	check(windows.AssignProcessToJobObject(job, windows.Handle(process)))
	cmd.Process, err = os.FindProcess(id)
	check(err)
	return device{
		keys: keys, output: console,
		wait:   func() { cmd.ProcessState, _ = cmd.Process.Wait() },
		kill:   func() { _ = windows.TerminateJobObject(job, 1) },
		hangUp: func() error { return errors.Join(keys.Close(), console.Close()) },
	}
}

// programToLaunch in the environment makes the test binary the launcher of that program.
const programToLaunch = "KV_TEST_PROGRAM_TO_LAUNCH"

func init() {
	program := os.Getenv(programToLaunch)
	if program == "" {
		return
	}
	os.Unsetenv(programToLaunch)
	code, err := launch(program)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// launch runs a program with the arguments of this process, as a shell on this console would. A program that is started
// directly may inherit that Ctrl-C is turned off, and Wine 8 gives it no standard input and output.
func launch(program string) (code int, err error) {
	in, inErr := OpenKeyboard()
	out, outErr := os.OpenFile("CONOUT$", os.O_RDWR, 0)
	if err := errors.Join(inErr, outErr); err != nil {
		return 1, err
	}
	// The launcher outlives Ctrl-C and the closing of the console, so that it can wait for the program.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	setHandler := windows.NewLazySystemDLL("kernel32.dll").NewProc("SetConsoleCtrlHandler")
	if ok, _, err := setHandler.Call(0, 0); ok == 0 { // with these arguments, it turns Ctrl-C on
		return 1, err
	}
	cmd := &exec.Cmd{Path: program, Args: os.Args, Stdin: in, Stdout: out, Stderr: out}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 1, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

// isPlainWine reports whether this process runs under Wine, with the console that Wine comes with.
func isPlainWine() bool {
	isWine := windows.NewLazySystemDLL("ntdll.dll").NewProc("wine_get_version").Find() == nil
	return isWine && os.Getenv("KV_WINE_CONSOLE") != "native"
}
