package startadvice

import (
	"debug/buildinfo"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"kv/node/storage"
)

// This file asks Linux's kernel about the other processes of this user; see proc(5). A process may end at any moment,
// so what cannot be read counts as empty.

// process is the ID of a process.
type process int

const unknown process = 0

// lockName ends the path of the file that a node keeps open in its data directory.
const lockName = "/" + storage.LockFile

func (p process) path(name string) string { return fmt.Sprintf("/proc/%d/%s", p, name) }

func (p process) read(name string) string {
	text, _ := os.ReadFile(p.path(name))
	return string(text)
}

func (p process) link(name string) string {
	target, _ := os.Readlink(p.path(name))
	return target
}

// status returns the first number of a line in the file status, such as PPid.
func (p process) status(name string) (number int) {
	_, rest, _ := strings.Cut(p.read("status"), "\n"+name+":")
	_, _ = fmt.Sscan(rest, &number)
	return number
}

// files returns the name of each open file, by the path of its descriptor.
func (p process) files() map[string]string {
	files := make(map[string]string)
	descriptors, _ := os.ReadDir(p.path("fd"))
	for _, d := range descriptors {
		files[p.path("fd/"+d.Name())] = p.link("fd/" + d.Name())
	}
	return files
}

// holderOf returns another process of this user that has a matching file open. It looks into no other container.
func holderOf(matches func(descriptor, name string) bool) process {
	self := process(os.Getpid())
	shown, _ := os.Readlink("/proc/self") // it differs if /proc has the IDs of another namespace
	if runtime.GOOS != "linux" || shown != fmt.Sprint(self) {
		return unknown
	}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		id, err := strconv.Atoi(entry.Name())
		p := process(id)
		if err != nil || p == self || p.status("Uid") != os.Getuid() || p.link("ns/pid") != self.link("ns/pid") {
			continue
		}
		for descriptor, name := range p.files() {
			if matches(descriptor, name) {
				return p
			}
		}
	}
	return unknown
}

func holderOfDirectory(dir string) process {
	lock, _ := os.Stat(dir + lockName)
	return holderOf(func(descriptor, name string) bool {
		if !strings.HasSuffix(name, lockName) { // any other file may be on a disk that hangs
			return false
		}
		file, _ := os.Stat(descriptor)
		return os.SameFile(file, lock)
	})
}

func holderOfPort(wanted *net.TCPAddr) process {
	self := process(os.Getpid())
	sockets := listeners(self.read("net/tcp")+self.read("net/tcp6"), wanted)
	return holderOf(func(_, name string) bool { return slices.Contains(sockets, name) })
}

// listeners returns the sockets in a table like /proc/net/tcp that keep others from listening at an address.
func listeners(table string, wanted *net.TCPAddr) (sockets []string) {
	const local, state, inode = 1, 3, 9 // columns
	const listening = "0A"
	for line := range strings.Lines(table) {
		row := strings.Fields(line)
		if len(row) <= inode || row[state] != listening {
			continue
		}
		host, samePort := strings.CutSuffix(row[local], fmt.Sprintf(":%04X", wanted.Port))
		var ip net.IP
		for rest, _ := hex.DecodeString(host); len(rest) >= 4; rest = rest[4:] { // printed as numbers of 32 bits
			ip = binary.NativeEndian.AppendUint32(ip, binary.BigEndian.Uint32(rest))
		}
		anyHost := ip.IsUnspecified() || wanted.IP.IsUnspecified() || wanted.IP == nil
		if samePort && (anyHost || ip.Equal(wanted.IP)) {
			sockets = append(sockets, "socket:["+row[inode]+"]")
		}
	}
	return sockets
}

// runsKV reports whether the process is any release of kv, with matching arguments. The link exe leads to the program
// even if its file was renamed, replaced or deleted.
func (p process) runsKV(matches func(args []string) bool) bool {
	own, known := debug.ReadBuildInfo()
	other, err := buildinfo.ReadFile(p.path("exe"))
	line := strings.Split(strings.TrimSuffix(p.read("cmdline"), "\x00"), "\x00")
	return known && err == nil && other.Path == own.Path && matches(line[1:])
}

// isService reports whether the process may be the main process of a service or a container. It proves nothing that
// the parent is process 1 or systemd, because these also adopt a node whose window is closed.
func (p process) isService() bool {
	environment, parent := "\x00"+p.read("environ"), process(p.status("PPid"))
	hasVariable := func(start string) bool { return strings.Contains(environment, "\x00"+start) }
	isWindow := func(descriptor string) bool { return strings.HasPrefix(p.link(descriptor), "/dev/pts/") }
	switch {
	case p == 1, hasVariable(fmt.Sprintf("SYSTEMD_EXEC_PID=%d\x00", p)):
		return true
	case parent == 1 && p.status("NSsid") == 1: // a container's init has started it; a window has a session of its own
		return true
	case isWindow("fd/0"), isWindow("fd/2"): // the signs below are inherited from a terminal that is a service itself
		return false
	}
	return strings.HasSuffix(p.read("cgroup"), ".service\n") ||
		slices.ContainsFunc([]string{"INVOCATION_ID=", "NOTIFY_SOCKET=", "RC_SVCNAME="}, hasVariable) ||
		slices.Contains([]string{"runsv\n", "s6-supervise\n", "supervisord\n", "dumb-init\n"}, parent.read("comm"))
}

// isSuspended reports whether a signal has stopped the process. It then handles SIGTERM only after SIGCONT.
func (p process) isSuspended() bool { return strings.Contains(p.read("status"), "\nState:\tT") }

// hasDeletedData reports whether a node's lock is deleted, and also another open file of the same directory.
func (p process) hasDeletedData() bool {
	var deleted []string
	dir := ""
	for _, name := range p.files() {
		switch file, isDeleted := strings.CutSuffix(name, " (deleted)"); {
		case isDeleted && strings.HasSuffix(file, lockName):
			dir = path.Dir(file) + "/"
		case isDeleted:
			deleted = append(deleted, file)
		}
	}
	return dir != "" && slices.ContainsFunc(deleted, func(file string) bool { return strings.HasPrefix(file+"/", dir) })
}
