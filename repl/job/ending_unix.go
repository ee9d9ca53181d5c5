//go:build unix

package job

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"kv/internal/journal"
)

const (
	// graceTime is how long the processes of a job have between SIGTERM and SIGKILL, and how long after SIGKILL the
	// supervisor names those that are left.
	graceTime = 2 * time.Second
	// settleTime takes the place of the plan's Linger after a signal that asks the job to end. The other processes of
	// the group have got that signal, too, and may need a moment longer than the program.
	settleTime = time.Second
	// pollInterval is how often the supervisor looks at a job that is ending, and stuckInterval at one that is stuck.
	pollInterval, stuckInterval = 10 * time.Millisecond, 250 * time.Millisecond
)

// ending is the state of a supervisor that ends its job: SIGTERM once, then SIGKILL until nothing is left.
type ending struct {
	// lingering is not nil while processes that the program has left may finish their work. It receives when the
	// supervisor is to look at them again.
	lingering <-chan time.Time
	// interrupted: the job has got a signal that asks it to end.
	interrupted bool

	poll     <-chan time.Time // nil until the job begins to end
	killAt   time.Time
	killedAt time.Time // of the first SIGKILL; zero before
	// stuck: processes have survived SIGKILL for graceTime. abandon: nobody wants to wait for such processes.
	stuck, abandon bool
	failure        string // why the exit code of the program does not count; "" if it does
}

// process is a process that has not ended.
type process struct {
	id, group, session int
	name               string
}

// tracksAll reports whether the job consists of all descendants of the program, and not only of its process group.
func (s *supervisor) tracksAll() bool { return s.Locked && s.adopts }

// finished reports whether the job has ended, or has been abandoned.
func (s *supervisor) finished() bool {
	switch {
	case s.stuck && s.abandon:
		return true
	case s.program != 0:
		return false
	case s.leftNothing(): // each descendant has an ancestor among the children
		return true
	case s.tracksAll():
		return false
	}
	return !s.killedAt.IsZero() || syscall.Kill(-s.Group, 0) != nil
}

// handleLeftovers waits for the processes that have outlived the program, or ends them. They get some time, because
// they may still be writing the program's output: bash does not wait for the gzip in `dump > >(gzip)`.
func (s *supervisor) handleLeftovers() {
	patience := s.Linger
	if s.interrupted {
		patience = min(patience, settleTime)
	}
	switch {
	case s.poll != nil: // the job is ending already
	case s.Linger == 0 || s.status.Signaled():
		s.end(graceTime)
	case time.Since(s.programEndedAt) < patience:
		s.lingering = time.After(pollInterval)
	default:
		s.reportLeftovers()
		s.end(graceTime)
	}
}

// reportLeftovers tells that processes are about to be ended. A job whose work is cut off must not look like a success.
// A process that has detached itself, as gpg-agent does, is no part of that work.
func (s *supervisor) reportLeftovers() {
	all := descendants()
	own := slices.DeleteFunc(slices.Clone(all), func(p process) bool { return !s.isWork(p) })
	hasOwn := len(own) > 0
	if len(all) == 0 { // this system does not show them
		hasOwn = syscall.Kill(-s.Group, 0) == nil
	}
	advice := ", which the program has left running."
	if hasOwn { // `wait` does not wait for a process that has detached itself
		advice += " If it has work to finish, end the script with `wait`."
	}
	if s.Locked {
		advice += " If it is a server that should go on, start it with `systemctl start`"
	} else {
		advice += " If it is a server that should go on, start it with `setsid`"
	}
	if hasOwn && s.status.ExitStatus() == 0 {
		s.failure = "kv had to end " + describe(own) + advice
		return
	}
	if !s.tracksAll() {
		all = own
	}
	printWarning("warning: kv ends " + describe(all) + advice + ".")
}

// isWork reports whether a process is a part of the program's work: it is in the job's group, or, under a lock, in the
// program's session. That includes a process with a group of its own, such as timeout(1).
func (s *supervisor) isWork(p process) bool {
	if !s.tracksAll() {
		return p.group == s.Group
	}
	inherited, _ := unix.Getsid(0) // it cannot fail for this process
	return p.session == inherited || p.session == s.endedProgram
}

// end begins to end the job. A later call can only shorten the grace.
func (s *supervisor) end(grace time.Duration) {
	s.lingering = nil
	killAt := time.Now().Add(grace)
	if s.poll == nil && grace > 0 {
		s.signalAll(syscall.SIGTERM)
	}
	if s.poll == nil || killAt.Before(s.killAt) {
		s.killAt, s.poll = killAt, time.After(0)
	}
}

// escalate kills the job once its grace is over. It does so again at each call, because a process may have forked
// while the supervisor was listing them.
func (s *supervisor) escalate() {
	now := time.Now()
	s.poll = time.After(pollInterval)
	if now.Before(s.killAt) {
		return
	}
	if s.killedAt.IsZero() {
		s.killedAt = now
	}
	s.signalAll(syscall.SIGKILL)
	s.collect()
	if s.stuck {
		s.poll = time.After(stuckInterval)
	} else if now.Sub(s.killedAt) > graceTime && !s.finished() {
		s.stuck = true
		s.warn()
	}
}

// signalAll signals each process of the job once.
func (s *supervisor) signalAll(sig syscall.Signal) {
	stray := s.strayGroup()
	signalGroup(s.Group, sig)
	signalGroup(stray, sig)
	if !s.tracksAll() {
		return
	}
	for _, p := range descendants() {
		if p.group != s.Group && p.group != stray {
			deliver(p.id, sig)
		}
	}
}

// warn names the processes that cannot be killed, such as those of another user. It writes to standard error itself,
// because kv may be dead.
func (s *supervisor) warn() {
	text := "warning: cannot end " + describe(descendants()) + "."
	if s.Locked && !s.abandon {
		text += " kv keeps the lock and waits. Ctrl-C or SIGTERM releases the lock anyway."
	}
	printWarning(text)
}

func printWarning(text string) {
	fmt.Fprintln(os.Stderr, journal.Prefix(os.Stderr, slog.LevelWarn)+text)
}

// outcome returns the last report of a job that is finished.
func (s *supervisor) outcome() report {
	if s.stuck && !s.childless && s.failure == "" {
		return report{Failure: "gave up waiting for " + describe(descendants())}
	}
	return report{Status: s.status, Failure: s.failure}
}

func describe(processes []process) string {
	var names []string
	for _, p := range processes {
		names = append(names, fmt.Sprintf("process %d %q", p.id, p.name))
	}
	if len(names) == 0 {
		return "a process of the program that kv cannot see"
	}
	return strings.Join(names, ", ")
}
