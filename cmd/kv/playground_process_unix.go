//go:build unix

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// graceTime is how long the processes that a program leaves behind have between SIGTERM and SIGKILL.
const graceTime = 2 * time.Second

// endingSignals returns the signals that end -serve, and that -run passes on.
func endingSignals() []os.Signal {
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) { // as by nohup
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// watchdog is a script that cleans up when its input ends, so also after SIGKILL. It removes the directory $1, and kills the
// process group that the last line of the input names.
const watchdog = `while read -r line; do group=$line; done; [ -z "$group" ] || kill -s KILL -- "-$group"; rm -rf -- "$1"`

// workspace is a temporary directory and a process group. Neither outlives this process.
type workspace struct {
	dir      string
	watchdog *exec.Cmd
	groups   io.WriteCloser // the input of the watchdog
}

func newWorkspace() (*workspace, error) {
	dir, err := os.MkdirTemp("", "kv-playground-")
	if err != nil {
		return nil, fmt.Errorf("create the directory of the playground: %w", err)
	}
	w := &workspace{dir: dir, watchdog: exec.Command("/bin/sh", "-c", watchdog, "kv-watchdog", dir)}
	w.watchdog.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // signals for our group must not reach it
	if w.groups, err = w.watchdog.StdinPipe(); err == nil {
		err = w.watchdog.Start()
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	return w, nil
}

func (w *workspace) close() {
	_ = os.RemoveAll(w.dir) // the watchdog tries again
	w.groups.Close()
	_ = w.watchdog.Wait()
}

// run runs a line with sh, passes signals on to it, and returns its exit code. Then it ends what the line has left running.
func (w *workspace) run(line string, s streams, variables []string, signals chan os.Signal) (code int, err error) {
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = s.in, s.out, s.err, graceTime
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if cmd.Env, err = w.environment(variables); err != nil {
		return 0, err
	}
	signal.Notify(signals, syscall.SIGTSTP, syscall.SIGUSR1, syscall.SIGUSR2)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	j := job(cmd.Process.Pid)
	fmt.Fprintln(w.groups, int(j))
	status, err := j.wait(signals)
	j.end()
	fmt.Fprintln(w.groups) // the ID may be used again
	_ = cmd.Wait()         // only releases resources: wait has taken the status
	if status.Signaled() {
		return 128 + int(status.Signal()), err
	}
	return status.ExitStatus(), err
}

// environment returns that of the program. In it, `kv` is this very program, and has no credentials for another cluster.
func (w *workspace) environment(variables []string) ([]string, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	bin, err := filepath.Abs(filepath.Join(w.dir, "bin"))
	if err := cmp.Or(err, os.Mkdir(bin, 0o700), os.Symlink(self, filepath.Join(bin, "kv"))); err != nil {
		return nil, err
	}
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "KV_CREDENTIALS=") })
	return slices.Concat(inherited, variables, []string{"PATH=" + bin + ":" + cmp.Or(os.Getenv("PATH"), "/usr/local/bin:/usr/bin:/bin")}), nil
}

// job is the ID of a process group, and of the child that leads it. It gets the terminal only when it needs it. Until then
// Ctrl-C reaches whoever has started kv, and several runs can share a terminal.
type job int

func (j job) signal(s syscall.Signal) error { return syscall.Kill(-int(j), s) }

// wait passes signals on until the leader of the group has ended.
func (j job) wait(signals <-chan os.Signal) (status syscall.WaitStatus, err error) {
	ended := make(chan struct{})
	defer close(ended)
	go func() {
		for {
			select {
			case s := <-signals:
				_ = j.signal(s.(syscall.Signal)) // it may just have ended
				if s != syscall.SIGTSTP {
					_ = j.signal(syscall.SIGCONT) // a stopped process handles no signal
				}
			case <-ended:
				return
			}
		}
	}()
	for {
		_, err := syscall.Wait4(int(j), &status, syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil || !status.Stopped():
			return status, err
		default:
			j.stopped(status.StopSignal())
		}
	}
}

// stopped does for a job that has stopped what a shell would do.
func (j job) stopped(by syscall.Signal) {
	switch by {
	case syscall.SIGTTIN, syscall.SIGTTOU:
		if setForeground(int(j)) != nil { // no shell can bring us to the foreground
			_ = j.signal(syscall.SIGHUP)
		}
	case syscall.SIGTSTP:
		suspend()
	default:
		return
	}
	_ = j.signal(syscall.SIGCONT)
}

// suspend stops our own process group as Ctrl-Z does, and returns when it continues.
func suspend() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	// Not SIGTSTP, which we catch, nor SIGSTOP: the kernel discards this signal if no shell could continue the group.
	_ = syscall.Kill(0, syscall.SIGTTIN)
	select {
	case <-continued:
	case <-time.After(100 * time.Millisecond):
	}
}

// end takes the terminal back, and ends the processes of the group.
func (j job) end() {
	ignoreTerminal()
	if foreground() == int(j) {
		_ = setForeground(syscall.Getpgrp()) // otherwise the shell does it
	}
	_ = j.signal(syscall.SIGTERM)
	_ = j.signal(syscall.SIGCONT)
	for end := time.Now().Add(graceTime); j.signal(0) == nil && time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond)
	}
	_ = j.signal(syscall.SIGKILL)
}

// foreground returns the process group that has the terminal, 0 without one.
func foreground() int {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return 0
	}
	defer terminal.Close()
	group, _ := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return group
}

// setForeground gives the terminal to a process group. In the background it stops this process until `fg`, unless
// SIGTTOU is ignored.
func setForeground(group int) error {
	terminal, err := os.Open("/dev/tty")
	if err != nil {
		return err
	}
	defer terminal.Close()
	return unix.IoctlSetPointerInt(int(terminal.Fd()), unix.TIOCSPGRP, group)
}
