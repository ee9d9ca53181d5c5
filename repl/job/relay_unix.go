//go:build unix

package job

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// relayMain is the process that leads the job's group. It writes a zero when it is ready, and then the number of each
// signal that may come from the terminal. A byte on its input dismisses it. If its input ends without one, kv or the
// supervisor is dead, and it kills the group. caller is kv's process group.
//
// Its input and output are the descriptors 3 and 4, because the initializers of other packages may use 0 and 1.
func relayMain(caller int) {
	in, out := os.NewFile(3, "input"), os.NewFile(4, "output")
	signal.Ignore(syscall.SIGTTOU) // see setForeground
	heard := make(chan os.Signal, 16)
	ofTerminal := notIgnored(syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGTSTP, syscall.SIGWINCH)
	signal.Notify(heard, ofTerminal...)
	_, _ = out.Write([]byte{0})
	written := make(chan struct{})
	go func() {
		defer close(written)
		for s := range heard {
			_, _ = out.Write([]byte{byte(s.(syscall.Signal))})
		}
	}()
	if n, _ := in.Read(make([]byte, 1)); n == 0 {
		if foreground() == os.Getpid() {
			setForeground(caller)
		}
		_ = syscall.Kill(-os.Getpid(), syscall.SIGKILL)
	}
	signal.Stop(heard) // which waits until a signal has reached the channel
	close(heard)
	<-written
}

// relay is kv's side of the relay.
type relay struct {
	cmd         *exec.Cmd
	in          *os.File
	heard       chan syscall.Signal // nil once the relay has ended
	hasTerminal bool                // kv had one when the job began
}

func startRelay() (*relay, error) {
	self, err := executable()
	if err != nil {
		return nil, err
	}
	cmd := &exec.Cmd{Path: self, Args: helperArgs(relayName, syscall.Getpgrp())}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	theirIn, in, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make a pipe to the relay of the program: %v", err)
	}
	defer theirIn.Close()
	out, theirOut, err := os.Pipe()
	if err != nil {
		in.Close()
		return nil, fmt.Errorf("make a pipe from the relay of the program: %v", err)
	}
	defer theirOut.Close()
	cmd.ExtraFiles = []*os.File{theirIn, theirOut}
	if err := cmd.Start(); err != nil {
		in.Close()
		out.Close()
		return nil, fmt.Errorf("start the relay of the program: %v", err)
	}
	heard := make(chan syscall.Signal)
	go func() {
		defer close(heard)
		defer out.Close()
		for b := make([]byte, 1); ; {
			if _, err := out.Read(b); err != nil {
				return
			}
			heard <- syscall.Signal(b[0])
		}
	}()
	return &relay{cmd: cmd, in: in, heard: heard, hasTerminal: foreground() != noTerminal}, nil
}

// ready waits until the relay survives signals.
func (r *relay) ready() error {
	if _, open := <-r.heard; !open {
		return errors.New("the relay of the program has ended at its start")
	}
	return nil
}

// group returns the job's process group.
func (r *relay) group() int { return r.cmd.Process.Pid }

// dismiss is close without harm to the group.
func (r *relay) dismiss() []syscall.Signal {
	_, _ = r.in.Write([]byte{0}) // fails if it has ended
	return r.close()
}

// close lets the relay kill the group, waits for its end, and returns the signals that it had yet to report. It does
// nothing for a relay that has ended.
func (r *relay) close() (last []syscall.Signal) {
	r.in.Close()
	_ = r.cmd.Process.Signal(syscall.SIGCONT) // the group may have got SIGSTOP
	if r.heard != nil {
		for s := range r.heard {
			last = append(last, s)
		}
	}
	r.heard = nil
	_ = r.cmd.Wait()
	return last
}
