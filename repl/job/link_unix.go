//go:build unix

package job

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// plan describes a job. The program inherits all else from the supervisor.
type plan struct {
	Path      string
	Args, Env []string
	// With HasInput, the program reads from a pipe what the orders addInput have brought since the previous job.
	HasInput bool
	// Group is the job's process group. Caller is kv's, or 0 if that is outside of kv's PID namespace.
	Group, Caller int
	// Locked: the job runs under a lock. After MaxSilence without an order it gets SIGTERM, and after
	// SilenceGrace more, SIGKILL.
	Locked                   bool
	MaxSilence, SilenceGrace time.Duration
	// Linger is how long the other processes of the job may go on after the program has exited. With 0, they are
	// ended at once, and the job does not fail because of them.
	Linger time.Duration
}

// order is a message to a helper.
type order struct {
	Kind   orderKind
	Signal syscall.Signal
	Plan   *plan  // of startJob
	Input  []byte // of addInput
}

type orderKind uint8

const (
	heartbeat   orderKind = iota
	addInput              // keep a piece of the input of the next job
	startJob              // only after a job that has not reported programEnded
	signalJob             // send the signal to the job's group and the program
	signalStray           // the job's group has got the signal; send it to the program if that has left the group
	resumeJob             // kv continues after a stop
	endJob                // end the job
	abortJob              // end the job, and do not wait for processes that cannot be killed
	readyRelay            // report the signals that are left, and then relayReady
	endRelay              // report them, and end without harm to the group
)

// report is a message from a helper.
type report struct {
	Kind    reportKind
	Program int                // of programStarted: its process ID
	Status  syscall.WaitStatus // of programStopped, programEnded and jobEnded
	Signal  syscall.Signal     // of signalHeard
	// With jobEnded, one of these may take the place of Status.
	StartError syscall.Errno
	Failure    string
}

type reportKind uint8

const (
	jobEnded reportKind = iota // the last report on a job
	programStarted
	programStopped
	programEnded // other processes of the job may be left; not sent if there are certainly none
	signalHeard  // by the relay
	relayReady
)

// link is kv's connection to a helper. Each side learns of the other's death by the end of the connection.
type link struct {
	cmd     *exec.Cmd
	socket  *os.File
	reports <-chan report

	mu     sync.Mutex
	orders *gob.Encoder // guarded by mu
}

// startHelper starts a helper in the place of cmd's program: with its files, environment and directory.
func startHelper(name string, cmd *exec.Cmd) (*link, error) {
	self, err := executable()
	if err != nil {
		return nil, err
	}
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	inherited := inheritedFiles(3 + len(cmd.ExtraFiles))
	path, args, extra := cmd.Path, cmd.Args, cmd.ExtraFiles
	cmd.ExtraFiles = slices.Concat(extra, inherited, []*os.File{theirs})
	cmd.Path, cmd.Args = self, []string{name, strconv.Itoa(2 + len(cmd.ExtraFiles))}
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, graceTime
	err = cmd.Start()
	cmd.Path, cmd.Args, cmd.ExtraFiles = path, args, extra
	for _, f := range inherited {
		f.Close()
	}
	if err != nil {
		ours.Close()
		if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == self {
			err = fmt.Errorf("start %s, a helper of the program: %w", name, failed.Err)
		}
		return nil, err
	}
	reports := receive[report](gob.NewDecoder(ours))
	return &link{cmd: cmd, socket: ours, orders: gob.NewEncoder(ours), reports: reports}, nil
}

func socketPair() (a, b *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	return socketFile(fds[0]), socketFile(fds[1]), nil
}

func socketFile(fd int) *os.File {
	syscall.CloseOnExec(fd)
	_ = syscall.SetNonblock(fd, true) // a blocked thread works, too, but keeps the monitor of the Go runtime busy
	return os.NewFile(uintptr(fd), "socket")
}

// inheritedFiles returns copies of the descriptors that a child inherits, as after `3>log`, from first up to the first
// number that is free for the helper's socket. Descriptors above that number reach the program by themselves.
func inheritedFiles(first int) (files []*os.File) {
	for fd := uintptr(first); ; fd++ {
		flags, err := unix.FcntlInt(fd, unix.F_GETFD, 0)
		if err != nil || flags&unix.FD_CLOEXEC != 0 {
			return files
		}
		copied, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			return files
		}
		files = append(files, os.NewFile(uintptr(copied), "inherited"))
	}
}

// receive returns the messages of the other side, and closes the channel at the end of the connection.
func receive[M any](from *gob.Decoder) <-chan M {
	messages := make(chan M)
	go func() {
		defer close(messages)
		for {
			var m M
			if from.Decode(&m) != nil {
				return
			}
			messages <- m
		}
	}()
	return messages
}

func (l *link) send(o order) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_ = l.orders.Encode(o) // the end of the reports tells of a helper that is gone
}

// sendInput sends the input of the next job. It sends pieces, because package gob copies a large message many times.
func (l *link) sendInput(in io.Reader) error {
	piece := make([]byte, 32<<10)
	for {
		n, err := in.Read(piece)
		if n > 0 {
			l.send(order{Kind: addInput, Input: piece[:n]})
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// beat sends heartbeats until stop is called.
func (l *link) beat(interval time.Duration) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(interval):
				l.send(order{Kind: heartbeat})
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped) }
}

// close waits for the end of the helper, and for the output of its jobs. It does nothing for a helper that has ended.
func (l *link) close() {
	_ = l.cmd.Process.Signal(syscall.SIGCONT) // it may have got SIGSTOP
	_ = syscall.Shutdown(int(l.socket.Fd()), syscall.SHUT_WR)
	for range l.reports {
	}
	l.socket.Close()
	_ = l.cmd.Wait() // the reports have the result
}
