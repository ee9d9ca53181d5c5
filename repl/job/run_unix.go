//go:build unix

package job

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// Series is jobs that run one after the other, with the same output and PATH. They share their helpers, which take far
// longer to start than a small program. The input of such a job must not be nil, and is read before the job starts.
type Series struct {
	supervisor, relay *link // nil unless they run
	hasTerminal       bool  // kv had one when they started
}

// Close ends the helpers, and waits for the output of the jobs.
func (s *Series) Close() {
	if s.supervisor != nil {
		s.supervisor.close()
		s.relay.close()
	}
	*s = Series{}
}

// job is kv's side of a running job.
type job struct {
	*Series
	mark string // an entry of the program's environment that only this job has; "" without a lock
	// given has the caller's signals, and own the others that the job gets.
	given <-chan os.Signal
	own   chan os.Signal
	// releaseStop ends the catching of SIGTSTP.
	releaseStop func()
	// echoes counts the signals that kv has sent to the job's group, and that the relay has yet to report.
	echoes map[os.Signal]int
	// stopAlone: kv has got SIGTSTP. The others in its group have got their own, or are not meant.
	stopAlone bool
	// heardInterrupt: the relay has reported SIGINT.
	heardInterrupt bool
}

// unread keeps signals caught between jobs, because Go switches threads several times to begin or stop catching one.
var unread = make(chan os.Signal, 1)

// endingSignals returns the signals that would end this process.
func endingSignals() []os.Signal {
	return notIgnored(syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGHUP)
}

func run(ctx context.Context, cmd *exec.Cmd, signals <-chan os.Signal, terms Terms) (code int, err error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	j := &job{Series: terms.Series, given: signals, own: make(chan os.Signal, 8), echoes: make(map[os.Signal]int)}
	harmless := []os.Signal{syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGWINCH}
	signal.Notify(unread, harmless...) // Go discards them also if nobody catches them
	signal.Notify(j.own, harmless...)
	defer signal.Stop(j.own)
	j.releaseStop = catchStop(j.own)
	defer func() { j.releaseStop() }()

	p := &plan{Path: cmd.Path, Args: cmd.Args, Env: cmd.Environ(), Caller: syscall.Getpgrp()}
	input := cmd.Stdin
	if j.Series == nil {
		j.Series = new(Series)
		defer j.Close()
	} else {
		p.HasInput, cmd.Stdin = true, nil
	}
	if err := j.startHelpers(cmd); err != nil {
		return 0, err
	}
	if p.HasInput {
		if err := j.supervisor.sendInput(input); err != nil {
			j.Close() // the next job must not get a part of this input
			return 0, err
		}
	}
	p.Group = j.relay.cmd.Process.Pid
	if len(p.Args) == 0 { // as in package exec
		p.Args = []string{cmd.Path}
	}
	p.Locked, p.Linger = terms.LockTTL > 0, terms.linger
	p.MaxSilence, p.SilenceGrace = silenceLimits(terms.LockTTL)
	if p.Locked {
		j.mark = "KV_JOB_" + rand.Text() + "=1" // the name is unique, so a job within the job keeps both marks
		p.Env = append(p.Env, j.mark)
	}
	j.supervisor.send(order{Kind: startJob, Plan: p})
	if p.Locked {
		defer j.supervisor.beat(p.MaxSilence / beatsPerSilence)()
	}
	return j.follow(ctx.Done(), terms.Stop).result(cmd.Path)
}

// startHelpers starts the helpers, unless those of the previous job still run.
func (j *job) startHelpers(cmd *exec.Cmd) (err error) {
	if j.supervisor != nil {
		return nil
	}
	j.hasTerminal = foreground() != noTerminal
	if j.relay, err = startHelper(relayName, new(exec.Cmd)); err != nil {
		return err
	}
	if j.supervisor, err = startHelper(supervisorName, cmd); err != nil {
		j.relay.close()
		return err
	}
	if !j.drainRelay(readyRelay) { // from then on, it survives signals
		return errors.New("the relay of the program has ended at its start")
	}
	return nil
}

// silenceLimits returns how long kv may be silent before its job gets SIGTERM, and the time from then to SIGKILL.
// A session renews its lease after a third of the TTL, so two thirds are left at any moment.
func silenceLimits(ttl time.Duration) (silence, grace time.Duration) {
	reserve := min(graceTime, ttl/6)
	return ttl/3*2 - reserve, reserve / 4 * 3 // the last quarter is for SIGKILL to take effect
}

// beatsPerSilence is how many heartbeats must be missing before the supervisor ends a job.
const beatsPerSilence = 20

// follow serves the job until it has ended, and returns the supervisor's last report.
func (j *job) follow(canceled, stop <-chan struct{}) report {
	program, heard := 0, j.relay.reports
	for {
		select {
		case s := <-j.given:
			j.forward(s)
		case s := <-j.own:
			j.forward(s)
		case r, open := <-heard:
			if !open {
				heard = nil
				continue
			}
			j.heard(r.Signal)
		case <-canceled:
			canceled = nil
			j.supervisor.send(order{Kind: endJob})
		case <-stop:
			stop = nil
			j.supervisor.send(order{Kind: abortJob})
		case r, open := <-j.supervisor.reports:
			switch {
			case !open:
				j.killSurvivors(program)
				return report{Failure: "the supervisor of the program was killed; some of its processes may still run"}
			case r.Kind == programStarted:
				program = r.Program
			case r.Kind == programStopped:
				j.suspend(r.Status.StopSignal())
			case r.Kind == programEnded:
				program = 0
				j.awaitInterrupt(r.Status)
				j.drainRelay(endRelay)
			default:
				j.awaitInterrupt(r.Status)
				if !j.drainRelay(readyRelay) { // the job may have left a daemon, which is no part of the next job
					j.Close()
				}
				return r
			}
		}
	}
}

// killSurvivors kills what it can find of a job whose supervisor is dead. program is 0 if the program has ended.
func (j *job) killSurvivors(program int) {
	if program != 0 {
		_ = syscall.Kill(-program, syscall.SIGKILL) // if it has made a group of its own
	}
	j.relay.close() // which kills the job's group
	if j.mark == "" {
		return
	}
	// One empty listing proves little: a process shows no environment during an exec, and may fork during the listing.
	deadline := time.Now().Add(graceTime)
	for empty := 0; empty < 2 && time.Now().Before(deadline); time.Sleep(pollInterval) {
		empty++
		for _, id := range marked(j.mark) {
			empty = 0
			_ = syscall.Kill(id, syscall.SIGKILL) // it may just have ended
		}
	}
}

// forward passes on a signal that kv has got.
func (j *job) forward(s os.Signal) {
	j.echoes[s]++
	j.stopAlone = j.stopAlone || s == syscall.SIGTSTP
	j.supervisor.send(order{Kind: signalJob, Signal: s.(syscall.Signal)})
}

// heard handles a signal that the job's group has got. Unless it came from kv, it came from the terminal, which would
// have sent it to kv's group if the job were not in the foreground. So kv sends it there: a script that has called kv
// sees Ctrl-C, and so does kv itself.
func (j *job) heard(s syscall.Signal) {
	j.heardInterrupt = j.heardInterrupt || s == syscall.SIGINT
	if j.echoes[s] > 0 {
		j.echoes[s]--
		return
	}
	j.supervisor.send(order{Kind: signalStray, Signal: s})
	if !j.hasTerminal || s == syscall.SIGTSTP { // kv stops only when the program has stopped
		return
	}
	_ = syscall.Kill(0, s)
	for timeout := time.After(time.Second); ; { // the caller may catch this signal without passing it on
		var got os.Signal
		select {
		case got = <-j.given:
		case got = <-j.own:
		case <-timeout:
			return
		}
		if got == s { // kv's own copy, which the job must not get again
			return
		}
		j.forward(got)
	}
}

// suspend stops kv as the program was stopped, so that the user's shell sees it. It resumes the job when kv continues.
func (j *job) suspend(by syscall.Signal) {
	wantsTerminal := by == syscall.SIGTTIN || by == syscall.SIGTTOU
	if !wantsTerminal {
		by = syscall.SIGTSTP // not SIGSTOP, which would also stop a group that no shell can continue
	}
	target := 0 // kv's group
	if j.stopAlone {
		target = os.Getpid()
	}
	j.releaseStop()
	continued := stopUntilContinued(target, by)
	j.releaseStop, j.stopAlone = catchStop(j.own), false
	if wantsTerminal && !continued { // no shell will ever bring kv to the foreground
		j.forward(syscall.SIGHUP)
	}
	j.supervisor.send(order{Kind: resumeJob})
}

// stopUntilContinued sends a stop signal to this process or its group. It returns false if the kernel has discarded the
// signal, as it does for an orphaned group and for process 1.
func stopUntilContinued(target int, by syscall.Signal) bool {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	_ = syscall.Kill(target, by)
	for range 50 { // not one timer, which would expire while the process is stopped
		select {
		case <-continued:
			return true
		case <-time.After(10 * time.Millisecond):
		}
	}
	return false
}

// result returns what Run does.
func (r report) result(path string) (code int, err error) {
	switch {
	case r.StartError != 0:
		return 0, &fs.PathError{Op: "run", Path: path, Err: r.StartError}
	case r.Failure != "":
		return 0, errors.New(r.Failure)
	case r.Status.Signaled():
		return 128 + int(r.Status.Signal()), nil
	}
	return r.Status.ExitStatus(), nil
}
