package slowlink

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// alarm sleeps precisely. On Linux, time.Sleep in an idle process is up to a millisecond late, which is all the delay
// of a link with a round trip of 2 ms. A timerfd wakes the runtime on time.
type alarm struct {
	fd   int
	file *os.File // nil if there is no timerfd
}

func newAlarm() alarm {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return alarm{}
	}
	return alarm{fd, os.NewFile(uintptr(fd), "timerfd")}
}

func (a alarm) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	if a.file == nil || unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil) != nil {
		time.Sleep(d)
		return
	}
	var expirations [8]byte
	a.file.Read(expirations[:])
}

func (a alarm) close() { a.file.Close() }
