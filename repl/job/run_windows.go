package job

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// endingSignals returns the signals that would end this process. SIGTERM stands for the closing of the console.
func endingSignals() []os.Signal { return []os.Signal{os.Interrupt, syscall.SIGTERM} }

// run runs a program in a job object. It passes on no signal, because the console sends Ctrl-C to each of its
// processes.
func run(ctx context.Context, cmd *exec.Cmd, _ <-chan os.Signal, terms Terms) (code int, err error) {
	if terms.LockTTL > 0 {
		return 0, errors.New("only on Unix can kv end a program before its lock expires")
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	job, err := newJobObject()
	if err != nil {
		return 0, err
	}
	defer windows.CloseHandle(job)
	program, err := startIn(job, cmd)
	if err != nil {
		return 0, err
	}
	defer windows.CloseHandle(program)
	exited := make(chan struct{})
	go func() { // cmd.Wait would also wait for each process that has inherited a pipe
		defer close(exited)
		_, _ = windows.WaitForSingleObject(program, windows.INFINITE)
	}()
	select {
	case <-exited:
	case <-ctx.Done():
	case <-terms.Stop:
	}
	_ = windows.TerminateJobObject(job, exitTerminated) // this handle has the right
	<-exited
	if err := cmd.Wait(); cmd.ProcessState == nil {
		return 0, err
	}
	code = cmd.ProcessState.ExitCode()
	if windows.NTStatus(code) == windows.STATUS_CONTROL_C_EXIT {
		return exitInterrupted, nil
	}
	return code, nil
}

// newJobObject returns a job object whose processes end when its handle is closed. No other process inherits the
// handle, so that also happens if this process is killed. No process may leave the job: if the job allowed that,
// the bash of Git for Windows would start every program outside of it.
func newJobObject() (windows.Handle, error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return 0, os.NewSyscallError("CreateJobObject", err)
	}
	_, err = windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&killOnClose)), uint32(unsafe.Sizeof(killOnClose)))
	if err != nil {
		return 0, errors.Join(os.NewSyscallError("SetInformationJobObject", err), windows.CloseHandle(job))
	}
	return job, nil
}

// killOnClose is no local variable, because its address is passed as a number, which would not follow a growing stack.
var killOnClose = windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION{
	BasicLimitInformation: windows.JOBOBJECT_BASIC_LIMIT_INFORMATION{
		LimitFlags: windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE,
	},
}

// startIn starts a program in a job, and returns a handle of its process. The program is suspended until it is in the
// job, so that none of its children is born outside.
func startIn(job windows.Handle, cmd *exec.Cmd) (windows.Handle, error) {
	var attributes syscall.SysProcAttr
	if cmd.SysProcAttr != nil {
		attributes = *cmd.SysProcAttr
	}
	attributes.CreationFlags |= windows.CREATE_SUSPENDED
	cmd.SysProcAttr = &attributes
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	id := uint32(cmd.Process.Pid)
	const access = windows.PROCESS_SET_QUOTA | windows.PROCESS_TERMINATE | windows.SYNCHRONIZE
	process, err := windows.OpenProcess(access, false, id)
	if err == nil {
		if err = windows.AssignProcessToJobObject(job, process); err == nil {
			err = resume(id)
		}
		if err == nil {
			return process, nil
		}
		_ = windows.CloseHandle(process)
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	return 0, os.NewSyscallError("start the program in a job object", err)
}

// resume lets a process run that was created suspended. Package exec does not keep the handle of its thread.
func resume(process uint32) error {
	threads, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPTHREAD, 0)
	if err != nil {
		return err
	}
	defer windows.CloseHandle(threads)
	entry := windows.ThreadEntry32{Size: uint32(unsafe.Sizeof(windows.ThreadEntry32{}))}
	resumed := false
	for err = windows.Thread32First(threads, &entry); err == nil; err = windows.Thread32Next(threads, &entry) {
		if entry.OwnerProcessID == process && resumeThread(entry.ThreadID) { // a virus scanner may have added threads
			resumed = true
		}
	}
	if !resumed {
		return errors.New("the program has no suspended thread")
	}
	return nil
}

// resumeThread reports whether a thread was suspended, and resumes it.
func resumeThread(id uint32) bool {
	thread, err := windows.OpenThread(windows.THREAD_SUSPEND_RESUME, false, id)
	if err != nil {
		return false
	}
	defer windows.CloseHandle(thread)
	suspensions, err := windows.ResumeThread(thread)
	return err == nil && suspensions > 0
}

// The exit codes of a program that was ended from outside are those of Unix.
const (
	exitInterrupted = 128 + 2  // by Ctrl-C, as for SIGINT
	exitTerminated  = 128 + 15 // by kv, as for SIGTERM
)
