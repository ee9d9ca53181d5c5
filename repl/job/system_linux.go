package job

import (
	"bytes"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// executable returns a path of this executable that still works after an upgrade has replaced its file.
func executable() (string, error) {
	const self = "/proc/self/exe"
	if _, err := os.Stat(self); err != nil { // /proc is not mounted
		return exec.LookPath(os.Args[0])
	}
	return self, nil
}

// setName sets the name that ps shows, which would be "exe".
func setName(name string) { _ = os.WriteFile("/proc/self/comm", []byte(name), 0) }

// adoptOrphans makes this process the parent of the orphans among its descendants, and reports whether it could.
func adoptOrphans() bool { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == nil }

// procEntries lists /proc. It returns nothing if /proc is that of another PID namespace, in which the same numbers mean
// other processes.
func procEntries() []os.DirEntry {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	entries, _ := os.ReadDir("/proc")
	return entries
}

// marked returns the processes that were started with an entry in their environment.
func marked(entry string) (ids []int) {
	for _, e := range procEntries() {
		id, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		environ, _ := os.ReadFile("/proc/" + e.Name() + "/environ") // fails for a process of another user
		if slices.Contains(strings.Split(string(environ), "\x00"), entry) {
			ids = append(ids, id)
		}
	}
	return ids
}

// descendants returns those of this process.
func descendants() []process {
	children := make(map[int][]process)
	for _, e := range procEntries() {
		if p, parent, ok := readProcess(e.Name()); ok {
			children[parent] = append(children[parent], p)
		}
	}
	found := children[os.Getpid()]
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].id]...)
		delete(children, found[i].id) // the listing is not atomic, so it could have a cycle
	}
	return found
}

// readProcess reads /proc/ENTRY/stat, which begins with "ID (NAME) STATE PARENT GROUP SESSION". NAME may have
// any bytes.
func readProcess(entry string) (p process, parent int, ok bool) {
	id, err := strconv.Atoi(entry)
	if err != nil {
		return p, 0, false
	}
	stat, _ := os.ReadFile("/proc/" + entry + "/stat") // the process may just have ended
	from, to := bytes.IndexByte(stat, '('), bytes.LastIndexByte(stat, ')')
	fields := bytes.Fields(stat[to+1:])
	if from < 0 || to < from || len(fields) < 4 {
		return p, 0, false
	}
	parent, _ = strconv.Atoi(string(fields[1]))
	group, _ := strconv.Atoi(string(fields[2]))
	session, _ := strconv.Atoi(string(fields[3]))
	return process{id, group, session, string(stat[from+1 : to])}, parent, true
}

// stopCatchers counts the jobs that catch SIGTSTP.
var stopCatchers struct {
	sync.Mutex
	n int
}

// catchStop sends SIGTSTP to the channel until release is called, unless the process ignores that signal or has a
// handler of its own. Afterwards Ctrl-Z stops the process again. Package signal cannot do that: after Stop and Reset,
// Go's handler stays and swallows the signal.
func catchStop(to chan<- os.Signal) (release func()) {
	stopCatchers.Lock()
	defer stopCatchers.Unlock()
	var current sigaction
	if stopCatchers.n == 0 && (!swapStopAction(nil, &current) || current.handler != 0) {
		return func() {}
	}
	stopCatchers.n++
	signal.Notify(to, syscall.SIGTSTP)
	return func() {
		stopCatchers.Lock()
		defer stopCatchers.Unlock()
		stopCatchers.n--
		if stopCatchers.n == 0 {
			signal.Ignore(syscall.SIGTSTP) // so that the next Notify installs Go's handler again
			swapStopAction(new(sigaction), nil)
		}
	}
}

// sigaction is large enough for the kernel's struct. Its zero value is the default action.
type sigaction struct {
	handler uintptr
	_       [4]uint64
}

// swapStopAction is sigaction(2) for SIGTSTP, and reports success. Each argument may be nil.
func swapStopAction(next, old *sigaction) bool {
	const maskSize = 8
	_, _, errno := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGTSTP),
		uintptr(unsafe.Pointer(next)), uintptr(unsafe.Pointer(old)), maskSize, 0, 0)
	return errno == 0
}
