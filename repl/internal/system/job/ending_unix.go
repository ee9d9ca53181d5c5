//go:build unix

package job

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"time"

	"kv/repl/internal/system/journal"
)

const (
	// graceTime is how long the processes of a job have between SIGTERM and SIGKILL, and how long after SIGKILL the
	// supervisor names those that are left.
	graceTime = 2 * time.Second
	// lingerTime is how long the processes of a job under a lock may go on after the program has exited.
	lingerTime = 10 * time.Second
	// pollInterval is how often the supervisor looks at a job that is ending, and stuckInterval at one that is stuck.
	pollInterval, stuckInterval = 10 * time.Millisecond, 250 * time.Millisecond
)

// ending is the state of a supervisor that ends its job: SIGTERM once, then SIGKILL until nothing is left.
type ending struct {
	// lingering is not nil while processes that the program has left may finish their work. It receives when the
	// supervisor is to look at them again.
	lingering <-chan time.Time
	// interrupted: the job has got a signal that asks it to end, so nothing may linger.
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
	id, group int
	name      string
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
	case s.adopts && s.childless: // each descendant has an ancestor among the children
		return true
	case s.tracksAll():
		return false
	}
	return !s.killedAt.IsZero() || syscall.Kill(-s.Group, 0) != nil
}

// handleLeftovers waits for the processes that have outlived the program, or ends them. Under a lock they get some
// time, because they may still be writing the program's output: bash does not wait for the gzip in `dump > >(gzip)`.
func (s *supervisor) handleLeftovers() {
	switch {
	case s.poll != nil: // the job is ending already
	case !s.Locked || s.status.Signaled():
		s.end(graceTime)
	case !s.interrupted && time.Since(s.programEndedAt) < s.Linger:
		s.lingering = time.After(pollInterval)
	default:
		// A job whose work is cut off must not look like a success, even if a signal has asked for its end.
		if s.lingering != nil || (s.status.ExitStatus() == 0 && len(descendants()) > 0) {
			printWarning("warning: kv ends " + survivors() + ", which the program has left running. " +
				"To let such a process finish, end the script with `wait`.")
		}
		s.end(graceTime)
	}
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
	text := "warning: cannot end " + survivors() + "."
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
		return report{Failure: "gave up waiting for " + survivors()}
	}
	return report{Status: s.status, Failure: s.failure}
}

func survivors() string {
	var names []string
	for _, p := range descendants() {
		names = append(names, fmt.Sprintf("process %d %q", p.id, p.name))
	}
	if len(names) == 0 {
		return "a process of the program that kv cannot see"
	}
	return strings.Join(names, ", ")
}
