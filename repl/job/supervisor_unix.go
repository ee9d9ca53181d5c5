//go:build unix

package job

import (
	"cmp"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// supervisor is the parent of the program. It runs in a process and a process group of its own, so it goes on when kv
// is stopped or killed. One goroutine does all its work.
type supervisor struct {
	plan
	input   [][]byte // of the program, in pieces
	reports *gob.Encoder
	// adopts: the orphans among the program's descendants become children of this process.
	adopts bool

	program   int                // its process ID; 0 once it has ended
	status    syscall.WaitStatus // of the program, once it has ended
	childless bool
	// endedProgram is the process ID that the program had. It and programEndedAt are zero while the program runs.
	endedProgram   int
	programEndedAt time.Time
	// foreground: the job has had the terminal, and gets it whenever kv is in the foreground.
	foreground bool

	ending
}

// supervisorMain runs the jobs that kv describes, one after the other.
func supervisorMain(orders <-chan order, reports *gob.Encoder) {
	adopts, children := adoptOrphans(), make(chan os.Signal, 1)
	signal.Notify(children, syscall.SIGCHLD)
	var input [][]byte
	for o := range orders {
		if o.Kind == addInput {
			input = append(input, o.Input)
		}
		if o.Kind != startJob { // any other order was meant for the previous job
			continue
		}
		s := &supervisor{plan: *o.Plan, input: input, reports: reports, adopts: adopts}
		input = nil
		signal.Notify(children, syscall.SIGTTOU) // the program would inherit that it is ignored
		last := report{StartError: s.start()}
		signal.Ignore(syscall.SIGTTOU) // see setForeground
		if last.StartError == 0 {
			s.report(report{Kind: programStarted, Program: s.program})
			s.serve(orders, children)
			last = s.outcome()
		}
		s.returnTerminal()
		s.report(last)
	}
}

// leftNothing reports whether it is certain that the program and all its descendants have ended.
func (s *supervisor) leftNothing() bool { return s.adopts && s.childless }

func (s *supervisor) report(r report) { _ = s.reports.Encode(r) } // the end of the orders tells of a kv that is gone

// start starts the program, and returns why that has failed, or 0.
func (s *supervisor) start() syscall.Errno {
	path, errno := findProgram(s.Path)
	if errno != 0 {
		return errno
	}
	// In a pipeline, or behind & in a script, other processes of kv's group may need the terminal.
	s.foreground = s.Caller != 0 && foregroundOf(0) == s.Caller && foregroundOf(1) == s.Caller
	attr := &syscall.ProcAttr{
		Env: s.Env, Files: []uintptr{0, 1, 2},
		Sys: &syscall.SysProcAttr{Setpgid: true, Pgid: s.Group, Foreground: s.foreground},
	}
	if s.HasInput {
		in, out, err := os.Pipe()
		if err != nil {
			return syscall.EMFILE
		}
		defer in.Close()
		attr.Files[0] = in.Fd()
		go func() {
			defer out.Close()
			for _, piece := range s.input {
				_, _ = out.Write(piece) // the program need not read it
			}
		}()
	}
	var err error
	s.program, err = syscall.ForkExec(path, withExec(path, s.Args), attr)
	if err == syscall.ENOEXEC { // a script without #!, which execvp(3) runs with sh
		s.program, err = syscall.ForkExec("/bin/sh", append([]string{"sh", "--", path}, s.Args[1:]...), attr)
	}
	errno, _ = err.(syscall.Errno) // ForkExec has no other errors
	return errno
}

// defaultPath is where dash looks for a program if PATH is not set. It has the directories of execvp(3), too.
const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// findProgram looks for a name without a slash in PATH. It returns EACCES if it finds only files that cannot be run.
func findProgram(name string) (path string, errno syscall.Errno) {
	if strings.Contains(name, "/") {
		return name, 0
	}
	errno = syscall.ENOENT
	for _, dir := range filepath.SplitList(cmp.Or(os.Getenv("PATH"), defaultPath)) {
		path := cmp.Or(dir, ".") + "/" + name // a shell obeys a dot or an empty entry in PATH, too
		_, err := exec.LookPath(path)
		if err == nil {
			return path, 0
		}
		info, err := os.Stat(path)
		if err == nil && !info.IsDir() {
			errno = syscall.EACCES
		}
	}
	return "", errno
}

// serve returns when the job has ended.
func (s *supervisor) serve(orders <-chan order, children <-chan os.Signal) {
	silence := s.silence()
	for !s.finished() {
		select {
		case o, open := <-orders:
			if open {
				silence = s.silence()
				s.obey(o)
				continue
			}
			// Nobody renews the lock any more, and its time to live may be shorter than graceTime.
			orders, s.abandon = nil, true
			s.end(0)
		case due := <-silence:
			select {
			case o, open := <-orders: // on a busy machine, it may be this process that has not run
				if open {
					silence = s.silence()
					s.obey(o)
					continue
				}
			case <-time.After(pollInterval):
			}
			s.failure = fmt.Sprintf("the program was ended, because kv was stopped for more than %s and could "+
				"not renew the lock", s.MaxSilence.Round(100*time.Millisecond))
			s.abandon = true
			s.end(s.SilenceGrace - time.Since(due))
		case <-children:
			s.collect()
		case <-s.lingering:
			s.collect()
		case <-s.poll:
			s.escalate()
		}
	}
}

// silence returns a channel that receives when kv has been silent for too long; nil without a lock.
func (s *supervisor) silence() <-chan time.Time {
	if !s.Locked {
		return nil
	}
	return time.After(s.MaxSilence)
}

func (s *supervisor) obey(o order) {
	switch o.Kind {
	case signalJob, signalStray:
		s.interrupted = s.interrupted || slices.Contains(endingSignals(), os.Signal(o.Signal))
		if s.lingering != nil { // the signal is meant for the program, which has ended
			return
		}
		if o.Kind == signalJob {
			signalGroup(s.Group, o.Signal)
		}
		signalGroup(s.strayGroup(), o.Signal)
		s.abandon = s.abandon || (s.stuck && (o.Signal == syscall.SIGINT || o.Signal == syscall.SIGTERM))
	case resumeJob:
		s.resume()
	case endJob, abortJob:
		s.abandon = s.abandon || o.Kind == abortJob
		s.end(graceTime)
	}
}

// strayGroup returns the process group of a running program that has left the job's group, as timeout(1) does; else 0.
func (s *supervisor) strayGroup() int {
	if s.program == 0 {
		return 0
	}
	if group, err := syscall.Getpgid(s.program); err != nil || group != s.program {
		return 0
	}
	return s.program
}

// signalGroup signals a process group, unless that is 0.
func signalGroup(group int, sig syscall.Signal) {
	if group != 0 {
		deliver(-group, sig)
	}
}

// deliver is kill(2) that also continues a stopped process, which would not handle the signal.
func deliver(target int, sig syscall.Signal) {
	_ = syscall.Kill(target, sig) // it may just have ended
	switch sig {
	case syscall.SIGTSTP, syscall.SIGWINCH, syscall.SIGCONT:
	default:
		_ = syscall.Kill(target, syscall.SIGCONT)
	}
}

// collect takes the status of each child that has ended or stopped.
func (s *supervisor) collect() {
	wasRunning := s.program != 0
	for {
		var status syscall.WaitStatus
		child, err := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WUNTRACED, nil)
		switch {
		case err == syscall.EINTR:
		case child <= 0:
			s.childless = err == syscall.ECHILD
			if wasRunning && s.program == 0 && !s.leftNothing() {
				s.report(report{Kind: programEnded, Status: s.status})
			}
			if s.program == 0 && !s.finished() {
				s.handleLeftovers()
			}
			return
		case child != s.program:
		case status.Stopped():
			s.stopped(status)
		default:
			s.program, s.endedProgram = 0, child
			s.status, s.programEndedAt = status, time.Now()
			s.returnTerminal()
		}
	}
}

// stopped does for a program that has stopped what a shell would do.
func (s *supervisor) stopped(status syscall.WaitStatus) {
	by, owner := status.StopSignal(), foreground()
	wantsTerminal := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	s.foreground = s.foreground || wantsTerminal
	switch {
	case wantsTerminal && owner == s.Caller:
		s.resume()
	case by == syscall.SIGSTOP && owner != s.Group && owner != s.program: // whoever has sent it will continue it
	case s.poll == nil: // a job that is ending is killed soon
		s.report(report{Kind: programStopped, Status: status})
	}
}

// resume continues a job that has stopped, with the terminal if that is its due.
func (s *supervisor) resume() {
	stray := s.strayGroup()
	if s.foreground && s.program != 0 && foreground() == s.Caller {
		setForeground(cmp.Or(stray, s.Group))
	}
	signalGroup(s.Group, syscall.SIGCONT)
	signalGroup(stray, syscall.SIGCONT)
}

// returnTerminal gives the terminal back to kv if the job has it, or a group that has ended, such as one of a shell
// that ran as the program.
func (s *supervisor) returnTerminal() {
	owner := foreground()
	if s.foreground && owner > 0 && (owner == s.Group || syscall.Kill(-owner, 0) == syscall.ESRCH) {
		setForeground(s.Caller)
	}
}
