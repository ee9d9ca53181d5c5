//go:build unix

package job

import (
	"encoding/gob"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// relayMain is the process that leads the job's group. It reports each signal that may come from the terminal. If its
// orders end without endRelay, kv or the supervisor may be dead, and it kills the group.
func relayMain(orders <-chan order, reports *gob.Encoder) {
	caller, _ := syscall.Getpgid(os.Getppid()) // kv's group
	signal.Ignore(syscall.SIGTTOU)             // see setForeground
	heard := make(chan os.Signal, 16)
	ofTerminal := notIgnored(syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGTSTP, syscall.SIGWINCH)
	tell := func(s os.Signal) { _ = reports.Encode(report{Kind: signalHeard, Signal: s.(syscall.Signal)}) }
	for {
		select {
		case s := <-heard:
			tell(s)
		case o, open := <-orders:
			if !open {
				if foreground() == os.Getpid() {
					setForeground(caller)
				}
				_ = syscall.Kill(-os.Getpid(), syscall.SIGKILL)
			}
			signal.Stop(heard) // which waits until a signal has reached the channel
			for len(heard) > 0 {
				tell(<-heard)
			}
			if o.Kind == endRelay {
				return
			}
			signal.Notify(heard, ofTerminal...)
			_ = reports.Encode(report{Kind: relayReady})
		}
	}
}

// awaitInterrupt waits for the relay to report the Ctrl-C that has probably killed the program. On a busy machine, the
// relay can get its next order before the thread that takes the signal has run. The calling script would then go on.
func (j *job) awaitInterrupt(program syscall.WaitStatus) {
	if !j.hasTerminal || !program.Signaled() || program.Signal() != syscall.SIGINT {
		return
	}
	for timeout := time.After(time.Second); !j.heardInterrupt; { // the signal may have been for the program alone
		select {
		case r, open := <-j.relay.reports:
			if !open {
				return
			}
			j.heard(r.Signal)
		case <-timeout:
			return
		}
	}
}

// drainRelay sends readyRelay or endRelay, and handles the relay's last signals, such as the Ctrl-C that has ended the
// program. It reports whether the relay is ready for a job. If not, the relay has ended.
func (j *job) drainRelay(kind orderKind) (ready bool) {
	j.relay.send(order{Kind: kind})
	_ = j.relay.cmd.Process.Signal(syscall.SIGCONT) // the group may have got SIGSTOP
	for r := range j.relay.reports {
		if r.Kind == relayReady {
			return true
		}
		j.heard(r.Signal)
	}
	j.relay.close()
	return false
}
