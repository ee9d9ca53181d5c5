package ptytest

import (
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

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
	console, err := conpty.New(columns, rows, 0)
	check(t, err)
	t.Cleanup(func() { _ = console.Close() })
	keys, output := ownFile(t, console.InPipeWriteFd()), ownFile(t, console.OutPipeReadFd())

	jobName := "kv-test-" + rand.Text()
	job, err := windows.CreateJobObject(nil, windows.StringToUTF16Ptr(jobName))
	check(t, err)
	t.Cleanup(func() { _ = windows.CloseHandle(job) })
	launcher, err := os.Executable()
	check(t, err)
	env := append(cmd.Environ(), programToLaunch+"="+cmd.Path, jobToJoin+"="+jobName)
	id, process, err := console.Spawn(launcher, cmd.Args, &syscall.ProcAttr{Dir: cmd.Dir, Env: env})
	check(t, err)
	defer windows.CloseHandle(windows.Handle(process))
	cmd.Process, err = os.FindProcess(id)
	check(t, err)
	return device{
		keys: keys, output: output,
		wait: func() {
			cmd.ProcessState, _ = cmd.Process.Wait()
			for hasProcesses(job) { // a closed console may end the launcher before the program
				time.Sleep(5 * time.Millisecond)
			}
		},
		kill: func() {
			_ = cmd.Process.Kill() // it may not have joined the job yet
			_ = windows.TerminateJobObject(job, 1)
		},
		hangUp: func() error { return errors.Join(keys.Close(), console.Close()) },
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ownFile returns a copy of a handle. It stays valid when the console closes the original while it is being read.
func ownFile(t testing.TB, original uintptr) *os.File {
	t.Helper()
	var copied windows.Handle
	self := windows.CurrentProcess()
	check(t, windows.DuplicateHandle(
		self, windows.Handle(original), self, &copied, 0, false, windows.DUPLICATE_SAME_ACCESS))
	f := os.NewFile(uintptr(copied), "console")
	t.Cleanup(func() { _ = f.Close() })
	return f
}

var queryJob = kernel32.NewProc("QueryInformationJobObject")

// hasProcesses reports whether a process of a job still runs.
func hasProcesses(job windows.Handle) bool {
	var counts struct { // a JOBOBJECT_BASIC_ACCOUNTING_INFORMATION
		_               [4]int64
		_, _, active, _ uint32
	}
	ok, _, _ := queryJob.Call(uintptr(job), windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&counts)), unsafe.Sizeof(counts), 0)
	return ok != 0 && counts.active > 0
}

// isPlainWine reports whether this process runs under Wine, with the console that Wine comes with.
func isPlainWine() bool {
	isWine := windows.NewLazySystemDLL("ntdll.dll").NewProc("wine_get_version").Find() == nil
	return isWine && !strings.Contains(os.Getenv("WINEDLLOVERRIDES"), "conhost.exe=native")
}
