//go:build unix

package job

import (
	"encoding/gob"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
)

// The names under which this executable is a helper. They do not contain "kv", because `pkill -9 kv` must leave the
// helpers alive to end the job.
const (
	supervisorName = "job-supervisor"
	relayName      = "job-relay"
)

// helpers get the descriptor of a socket as their argument, on which they talk to kv.
var helpers = map[string]func(<-chan order, *gob.Encoder){supervisorName: supervisorMain, relayName: relayMain}

func init() {
	if len(os.Args) != 2 || helpers[os.Args[0]] == nil {
		return
	}
	fd, err := strconv.Atoi(os.Args[1])
	if err != nil {
		return
	}
	setName(os.Args[0])
	// A helper survives these signals. It catches them, because the program would inherit that they are ignored.
	stops := []os.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}
	signal.Notify(unread, slices.Concat(endingSignals(), stops, []os.Signal{syscall.SIGPIPE, syscall.SIGWINCH})...)
	go func() { // an initializer is locked to its thread, which makes each wait expensive
		socket := socketFile(fd)
		helpers[os.Args[0]](receive[order](gob.NewDecoder(socket)), gob.NewEncoder(socket))
		syscall.Exit(0) // os.Exit would run the hooks of the race detector and of coverage
	}()
	select {}
}

// notIgnored leaves out the signals that this process ignores, as it does SIGHUP under nohup.
func notIgnored(signals ...os.Signal) []os.Signal { return slices.DeleteFunc(signals, signal.Ignored) }
