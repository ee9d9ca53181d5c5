package ptytest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"

	"golang.org/x/sys/windows"
)

// The first process on a pseudo console is the test binary, which launches the program as a shell would. A program that
// is started directly may inherit that Ctrl-C is turned off, and Wine 8 gives it no standard input and output.

// These variables make the test binary a launcher. They have the path of the program, and the name of a job object.
const programToLaunch, jobToJoin = "KV_TEST_PROGRAM_TO_LAUNCH", "KV_TEST_JOB_TO_JOIN"

var kernel32 = windows.NewLazySystemDLL("kernel32.dll")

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

// launch runs a program with the arguments of this process.
func launch(program string) (code int, err error) {
	in, inErr := OpenKeyboard()
	out, outErr := os.OpenFile("CONOUT$", os.O_RDWR, 0)
	if err := errors.Join(inErr, outErr, joinJob(os.Getenv(jobToJoin)), allowCtrlC()); err != nil {
		return 1, err
	}
	cmd := &exec.Cmd{Path: program, Args: os.Args, Stdin: in, Stdout: out, Stderr: out}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 1, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

// joinJob puts this process and its future children into a job object.
func joinJob(name string) error {
	job, err := windows.CreateJobObject(nil, windows.StringToUTF16Ptr(name)) // which opens the one that exists
	if job == 0 {
		return err
	}
	return windows.AssignProcessToJobObject(job, windows.CurrentProcess())
}

// allowCtrlC lets Ctrl-C reach the children of this process, and keeps it from ending this process.
func allowCtrlC() error {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	if ok, _, err := kernel32.NewProc("SetConsoleCtrlHandler").Call(0, 0); ok == 0 {
		return err
	}
	return nil
}
