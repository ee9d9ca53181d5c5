package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// This file runs the same jobs under flock(1) and under `kv lock`. repl/job/DESIGN.md explains each difference.

// jobCase is a job, what is done to it, and the lines that the log must have in the end, in any order. The calling
// script logs "code N" when the lock command returns, and "left" if the process in the file child still runs then.
type jobCase struct {
	name string
	line string // for sh
	args string // in place of line: a program and its arguments
	pipe string // follows the lock command
	// terminal: the case needs one. first: the lock command is process 1 of a PID namespace.
	terminal, first bool
	act             func(*trial) // once the job has logged "ready"; may be nil
	want            string
	flock           string // if it differs from want
	sample          bool   // `make slow` runs it
}

// serverScript handles each signal, and ends when the file done exists.
const serverScript = `#!/usr/bin/env sh
for s in HUP USR1 USR2 ALRM WINCH; do trap "echo got $s >>log" $s; done
for s in INT QUIT TERM; do trap "echo got $s >>log; sleep ${1:-0}; echo tidied >>log; exit 7" $s; done
echo $$ >child; echo ready >>log
until [ -e done ]; do sleep 0.05; done
exit 0 # otherwise the code would be that of the last sleep, which the signal may have killed
`

// workScript handles no signal.
const workScript = "#!/usr/bin/env sh\necho $$ >child; echo ready >>log; exec sleep 600\n"

const (
	awaitChild = "until [ -s child ]; do sleep 0.02; done"
	readLine   = `echo $$ >child; echo ready >>log; read -r word; echo "read $word" >>log`
	// inForeground compares the process group with that of the terminal.
	inForeground = `set -- $(cat /proc/$$/stat); [ $5 = $8 ] && echo foreground >>log`
	// finishLater starts a child that has work left when the program ends.
	finishLater = "(sleep 0.3; echo finished >>log) &"
	// leaveOrphan waits until an orphan that has ended is no zombie.
	leaveOrphan = `(sleep 0.05 & echo $! >orphan); while [ -e /proc/$(cat orphan) ]; do sleep 0.02; done`
)

func send(s syscall.Signal) func(*trial) { return func(r *trial) { r.signal(s) } }

func press(keys string) func(*trial) { return func(r *trial) { r.terminal.Press(keys) } }

// survives sends a signal that the server handles, and then lets it end.
func survives(s syscall.Signal, name string) jobCase {
	return jobCase{
		name: "SIG" + name + " is handled", line: "./server", sample: s == syscall.SIGHUP,
		want: "got " + name + ", code 0", flock: fmt.Sprintf("code %d, left", 128+s),
		act: func(r *trial) {
			r.signal(s)
			if r.isKV {
				r.await("got " + name)
				r.write("done", "")
			}
		},
	}
}

// tidies sends a signal that makes the server clean up and exit.
func tidies(s syscall.Signal, name string) jobCase {
	return jobCase{
		name: "SIG" + name + " is handled", line: "cd . && A=1 ./server 2>/dev/null", act: send(s),
		want: "got " + name + ", tidied, code 7", flock: fmt.Sprintf("code %d, left", 128+s),
	}
}

func suspendAndResume(r *trial) {
	r.terminal.Press("\x1a")
	r.awaitState(r.pid("child"), "T")
	r.awaitState(r.pid("wrapper"), "T")
	r.terminal.Wait("Stopped")
	r.terminal.Press("fg\r")
	r.awaitState(r.pid("child"), "S")
	r.terminal.Press("word\r")
}

var jobCases = []jobCase{
	{name: "exit code", line: "exit 42", want: "code 42"},
	{name: "exit code 130 without Ctrl-C", line: "exit 130", want: "code 130"},
	{name: "killed", line: "kill -KILL $$", want: "code 137"},
	{name: "no such command", line: "missing-command", want: "code 127"},
	{name: "arguments", args: `sh -c 'echo "$1" >>log' sh '$x; -h'`, want: "$x; -h, code 0"},
	{name: "no such program", args: "missing-command", want: "code 127", flock: "code 69"},
	{name: "not executable", args: "./log", want: "code 126", flock: "code 69"},
	{name: "not executable in PATH", args: "noexec", want: "code 126", flock: "code 69", sample: true},
	{name: "script without #!", args: "bare word", want: "word, code 0", sample: true},
	{name: "setsid as the program", args: "setsid sh -c 'sleep 0.1; exit 3'", want: "code 3"},
	{name: "inherited descriptors", line: "echo three >&3; echo five >&5", pipe: "3>>log 5>>log",
		want: "three, five, code 0", sample: true},

	survives(syscall.SIGHUP, "HUP"), survives(syscall.SIGUSR1, "USR1"), survives(syscall.SIGUSR2, "USR2"),
	survives(syscall.SIGALRM, "ALRM"),
	tidies(syscall.SIGINT, "INT"), tidies(syscall.SIGQUIT, "QUIT"), tidies(syscall.SIGTERM, "TERM"),
	{name: "cleanup of 3 s", line: "./server 3", act: send(syscall.SIGTERM),
		want: "got TERM, tidied, code 7", flock: "code 143, left"},
	{name: "SIGINT", line: "./work", act: send(syscall.SIGINT), want: "code 130", flock: "code 130, left"},
	{name: "SIGTERM", line: "./work", act: send(syscall.SIGTERM), want: "code 143", flock: "code 143, left"},

	{name: "timeout as the program", line: "timeout 600 ./work", act: send(syscall.SIGTERM),
		want: "code 143", flock: "code 143, left"},
	{name: "child in another group", line: "timeout 600 ./work; :", act: send(syscall.SIGTERM),
		want: "code 143", flock: "code 143, left", sample: true},
	{name: "child in another session", line: "setsid ./work; :", act: send(syscall.SIGTERM),
		want: "code 143", flock: "code 143, left"},
	{name: "background child", line: "./work & " + awaitChild, want: "code 1", flock: "code 0, left"},
	{name: "daemon that forks twice", line: "(setsid sh -c './work &' &); " + awaitChild,
		want: "code 0", flock: "code 0, left"},
	{name: "daemon that ignores SIGTERM", line: "(trap '' TERM; setsid ./work &); " + awaitChild,
		want: "code 0", flock: "code 0, left"},
	{name: "child that finishes the output", line: finishLater, want: "finished, code 0", sample: true},
	{name: "child that finishes after a failure", line: finishLater + " exit 3", want: "finished, code 3"},
	{name: "SIGKILL", line: "(setsid sh -c './work &' &); exec sleep 600", sample: true,
		want: "code 137", flock: "code 137, left",
		act: func(r *trial) {
			r.write("hold", "")
			r.signal(syscall.SIGKILL)
			if child := r.pid("child"); r.isKV { // the script would take a zombie for a process that is left
				waitFor(r.t, "the child to go", func() (bool, any) {
					return syscall.Kill(child, 0) != nil, stateOf(child)
				})
			}
			must(r.t, os.Remove(r.path("hold")))
		}},
	{name: "killed supervisor", line: "echo $PPID >parent; timeout 600 setsid ./work; :", sample: true,
		want: "code 1", flock: notRun,
		act: func(r *trial) {
			r.write("hold", "")
			must(r.t, syscall.Kill(r.pid("parent"), syscall.SIGKILL))
			r.awaitState(r.pid("child"), "")
			must(r.t, os.Remove(r.path("child"))) // the script would take a zombie for a process that is left
			must(r.t, os.Remove(r.path("hold")))
		}},

	{name: "foreground from the start", terminal: true, line: inForeground, want: "foreground, code 0", sample: true},
	{name: "input", terminal: true, line: readLine, act: press("word\r"), want: "read word, code 0"},
	{name: "input in a pipeline", terminal: true, line: readLine, pipe: "| cat", act: press("word\r"),
		want: "read word, code 0"},
	{name: "the caller reads afterwards", terminal: true, line: "echo ready >>log", act: press("word\r"),
		pipe: `&& read -r word && echo "read $word" >>log`, want: "read word, code 0"},
	{name: "Ctrl-C stops the script", terminal: true, line: "./work", act: press("\x03"), sample: true},
	{name: "Ctrl-C in a pipeline", terminal: true, line: "./work", pipe: "| cat", act: press("\x03")},
	{name: "Ctrl-C arrives once", terminal: true, line: "./server 0.5", pipe: "; exit", act: press("\x03"),
		want: "got INT, tidied"},
	{name: "Ctrl-backslash", terminal: true, line: "./server", pipe: "; exit", act: press("\x1c"),
		want: "got QUIT, tidied"},
	{name: "Ctrl-Z and fg", terminal: true, line: readLine, act: suspendAndResume, want: "read word, code 0",
		sample: true},
	{name: "Ctrl-Z in a pipeline", terminal: true, line: readLine, pipe: "| cat", act: suspendAndResume,
		want: "read word, code 0"},
	{name: "resize", terminal: true, line: "./server", act: resize, want: "got WINCH, code 0"},
	{name: "resize in a pipeline", terminal: true, line: "./server", pipe: "| cat", act: resize,
		want: "got WINCH, code 0"},
	{name: "closed terminal", terminal: true, line: "./work", pipe: "; exit", act: func(r *trial) {
		must(r.t, r.terminal.Keys.Close())
		r.awaitState(r.pid("child"), "")
	}},

	{name: "process 1 and an orphan", first: true, line: leaveOrphan, want: "code 0", flock: notRun},
	{name: "process 1 and SIGTERM", first: true, line: "./server", act: send(syscall.SIGTERM),
		want: "got TERM, tidied, code 7", flock: notRun},
	{name: "process 1 and SIGINT", first: true, line: "./work", act: send(syscall.SIGINT),
		want: "code 130", flock: notRun},
	{name: "process 1 and input", first: true, terminal: true, line: readLine, act: press("word\r"),
		want: "read word, code 0"},
	{name: "process 1 and its exit code", first: true, line: "exit 42", want: "code 42"},
}

// notRun marks a case that flock cannot run: it has no supervisor, and as process 1 it gets no signal and collects no
// orphan.
const notRun = "not run"

func resize(r *trial) {
	must(r.t, pty.Setsize(r.terminal.Keys, &pty.Winsize{Rows: 30, Cols: 100}))
	r.await("got WINCH")
	r.write("done", "")
}

// TestLikeFlock runs a sample under kv, and with `make long` each case once. `make programs` runs the whole table.
func TestLikeFlock(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	all := testsched.Size(t, false, true)
	for _, c := range jobCases {
		if c.sample || (all && !c.first) {
			t.Run(c.name, func(t *testing.T) { c.run(t, "kv", "sh", c.terminal) })
		}
	}
}

// trial is one run of a case.
type trial struct {
	t           *testing.T
	dir         string
	isKV, first bool
	terminal    *ptytest.Terminal // nil without one
}

// run runs the case under kv or flock. The shell runs the calling script and the job, and with a terminal the prompt.
func (c jobCase) run(t *testing.T, under, shell string, terminal bool) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir(), isKV: under == "kv", first: c.first}
	shellPath, err := exec.LookPath(shell)
	must(t, err)
	must(t, os.Symlink(shellPath, r.path("sh")))
	must(t, os.WriteFile(r.path("log"), nil, 0o600))
	must(t, os.WriteFile(r.path("noexec"), nil, 0o600))
	r.write("server", serverScript)
	r.write("work", workScript)
	r.write("bare", `echo "$1" >>log`)
	r.write("caller", c.script(r))
	self, err := os.Executable()
	must(t, err)
	must(t, os.Symlink(self, r.path("kv")))
	cmd := kvCommand(t, []string{"PATH=" + r.dir + ":" + os.Getenv("PATH"), "SHELL=" + r.path("sh"), "JOB=" + c.line,
		"KV_ADDR=" + sharedCluster(t), "TRIAL=" + r.dir, "ENV=", "PS1=$ "})
	cmd.Path, cmd.Args, cmd.Dir = shellPath, []string{shell, "caller"}, r.dir
	t.Cleanup(r.killLeftovers)
	if terminal {
		cmd.Args = []string{shell, "-i"}
		r.terminal = ptytest.Start(t, cmd, 120)
		r.terminal.Press("stty susp ^Z quit '^\\'; " + shell + " caller\r")
	} else {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		must(t, cmd.Start())
		go cmd.Wait()
	}
	if c.act != nil {
		r.await("ready")
		c.act(r)
	}
	r.awaitState(r.pid("script"), "")
	if !c.first {
		r.awaitState(r.pid("wrapper"), "")
	}
	want := c.want
	if !r.isKV {
		want = cmp.Or(c.flock, want)
	}
	wanted := slices.DeleteFunc(strings.Split(want, ", "), func(line string) bool { return line == "" })
	slices.Sort(wanted)
	waitFor(t, fmt.Sprintf("the log %q", wanted), func() (bool, any) {
		got := slices.DeleteFunc(r.log(), func(line string) bool { return line == "ready" })
		slices.Sort(got)
		return slices.Equal(got, wanted), fmt.Sprintf("%q", got)
	})
}

// script returns the script that calls the lock command.
func (c jobCase) script(r *trial) string {
	command, line, args := "flock lock", `-c "$JOB"`, c.args
	if r.isKV {
		command, line, args = `kv lock "flock$TRIAL" -ttl 10m -timeout 1m`, `-run "$JOB"`, "-- "+c.args
	}
	if c.args != "" {
		line = args
	}
	// Until its exec, the wrapper finds its ID in the /proc of the test, also in a namespace.
	wrapper := `sh -c 'read -r id rest </proc/self/stat; echo $id >wrapper; exec "$@"' sh`
	alive := "kill -0 $(cat child)"
	if c.first {
		wrapper, alive = "unshare -rpf "+wrapper+" unshare -m --mount-proc", "false"
	}
	return fmt.Sprintf(`echo $$ >script; ulimit -c 0
%s %s %s %s
code=$?
while [ -e hold ]; do sleep 0.02; done
if [ -s child ] && %s 2>/dev/null; then echo left >>log; fi
echo "code $code" >>log
`, wrapper, command, line, c.pipe, alive)
}

func (r *trial) path(name string) string { return filepath.Join(r.dir, name) }

// write writes an executable file. No fork may hold it open for writing, or it cannot be executed.
func (r *trial) write(name, text string) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must(r.t, os.WriteFile(r.path(name), []byte(text), 0o700))
}

func (r *trial) log() []string {
	text, _ := os.ReadFile(r.path("log"))
	return strings.FieldsFunc(string(text), func(c rune) bool { return c == '\n' })
}

func (r *trial) await(line string) {
	r.t.Helper()
	waitFor(r.t, line, func() (bool, any) { return slices.Contains(r.log(), line), r.log() })
}

// pid waits for the process ID in a file.
func (r *trial) pid(file string) (pid int) {
	r.t.Helper()
	waitFor(r.t, "the file "+file, func() (bool, any) {
		text, _ := os.ReadFile(r.path(file))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid > 0, text
	})
	return pid
}

func (r *trial) signal(s syscall.Signal) { must(r.t, syscall.Kill(r.pid("wrapper"), s)) }

// stateOf returns the letter for the state of a process, "" if it has ended.
func stateOf(pid int) string {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(stat), ") ")
	state, _, _ := strings.Cut(rest, " ")
	return strings.TrimPrefix(state, "Z")
}

func (r *trial) awaitState(pid int, state string) {
	r.t.Helper()
	waitFor(r.t, fmt.Sprintf("the state %q of process %d", state, pid), func() (bool, any) {
		now := fmt.Sprintf("%q, with the log %q", stateOf(pid), r.log())
		if r.terminal != nil {
			now += " and the screen\n" + r.terminal.Screen()
		}
		return stateOf(pid) == state, now
	})
}

// killLeftovers kills the processes that have inherited this trial's variable.
func (r *trial) killLeftovers() {
	files, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, file := range files {
		if text, _ := os.ReadFile(file); strings.Contains(string(text), "\x00TRIAL="+r.dir+"\x00") {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may just have ended
		}
	}
}
