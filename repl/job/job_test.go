//go:build unix

package job

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/ptytest"
)

// start runs a line until it has printed something. end returns the exit code once all its processes have ended, which
// closes their output.
func start(ctx context.Context, t *testing.T, line string, signals <-chan os.Signal) (end func() int) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd, ended := exec.Command("/bin/sh", "-c", line), make(chan int)
	cmd.Stdout = w
	go func() {
		code, err := Run(ctx, cmd, signals)
		if err != nil {
			t.Error(err)
		}
		w.Close()
		ended <- code
	}()
	_, _ = r.Read(make([]byte, 1))
	return func() int {
		_, _ = io.Copy(io.Discard, r)
		r.Close()
		return <-ended
	}
}

func TestExitCode(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]int{"true": 0, "exit 42": 42, "kill -s KILL $$": 137, "sleep 3600 & exit 3": 3} {
		if code := start(t.Context(), t, line, nil)(); code != want {
			t.Errorf("%s: exit code %d, want %d", line, code, want)
		}
	}
}

func TestSignalIsPassedOn(t *testing.T) {
	t.Parallel()
	signals := make(chan os.Signal)
	end := start(t.Context(), t, `trap 'exit 7' TERM; (echo; exec sleep 3600) & while :; do wait; done`, signals)
	signals <- syscall.SIGTERM
	if code := end(); code != 7 {
		t.Errorf("exit code %d", code)
	}
}

func TestContextEndsTheGroup(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for line, want := range map[string]int{"echo; exec sleep 3600": 143, "trap '' TERM; sleep 3600 & echo; wait": 137} {
		ctx, cancel := context.WithCancel(t.Context())
		end := start(ctx, t, line, nil)
		cancel()
		if code := end(); code != want {
			t.Errorf("%s: exit code %d, want %d", line, code, want)
		}
	}
}

func TestProgramThatCannotStart(t *testing.T) {
	t.Parallel()
	if _, err := Run(t.Context(), exec.Command(t.TempDir()+"/none"), nil); !os.IsNotExist(err) {
		t.Errorf("got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cmd := exec.Command("/bin/sh", "-c", ":")
	if _, err := Run(ctx, cmd, nil); err != context.Canceled || cmd.Process != nil {
		t.Errorf("after the end of the context: %v, and the process %v", err, cmd.Process)
	}
}

// Two programs read the terminal, one after the other, and then the process that has run them does.
func TestTerminalComesBack(t *testing.T) {
	if os.Getenv("KV_TEST_JOBS") != "" {
		for range 2 {
			cmd := exec.Command("/bin/sh", "-c", `read -r word; echo "job: $word"`)
			cmd.Stdin, cmd.Stdout = os.Stdin, os.Stdout
			if code, err := Run(t.Context(), cmd, nil); code != 0 || err != nil {
				t.Fatalf("exit code %d: %v", code, err)
			}
		}
		word, err := bufio.NewReader(os.Stdin).ReadString('\n')
		fmt.Println("parent:", word, err)
		return
	}
	t.Parallel()
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "KV_TEST_JOBS=1")
	x := ptytest.Start(t, cmd, 80)
	for _, step := range [][2]string{{"one", "job: one"}, {"two", "job: two"}, {"three", "parent: three"}} {
		x.Press(step[0] + "\n")
		x.Wait(step[1])
	}
	if code := x.Exit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, x.Screen())
	}
}

func TestKilledSupervisor(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd := exec.Command("/bin/sh", "-c", "sleep 3600 & kill -s KILL $PPID; wait")
	cmd.Stdout = w
	if _, err := Run(t.Context(), cmd, nil); err == nil {
		t.Error("there is no error")
	}
	w.Close()
	_, _ = io.Copy(io.Discard, r) // until the group has ended
}

func TestSilenceLimits(t *testing.T) {
	t.Parallel()
	for _, ttl := range []time.Duration{time.Second, 3 * time.Second, 10 * time.Second, time.Hour} {
		silence, grace := silenceLimits(ttl)
		if silence < ttl/2-time.Millisecond || grace <= 0 || silence+grace >= ttl/3*2 {
			t.Errorf("TTL %s: SIGTERM after %s, and SIGKILL %s later", ttl, silence, grace)
		}
	}
}

// The supervisor takes the grace from the plan. With none, SIGKILL is the first signal that the program gets.
func TestSilenceEndsTheJob(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("sleep", "3600")
	j := startPlan(t, cmd, plan{Locked: true})
	defer j.Close()
	last := j.follow(nil, nil)
	if last.Failure == "" || last.Status.Signal() != syscall.SIGKILL {
		t.Errorf("the last report is %+v", last)
	}
}

// Each program leaves a child that would run for an hour. With a wait of an hour, the test hangs if the job lingers.
func TestLeftovers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const short, child = 50 * time.Millisecond, "sleep 3600 &"
	const detached = "setsid sleep 3600 & until [ $(cut -d' ' -f5 /proc/$!/stat) = $! ]; do sleep 0.01; done;"
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	grouped := strings.Replace(detached, "setsid sleep 3600", fmt.Sprintf("'%s' %s", self, sleepInOwnGroup), 1)
	locked := plan{Locked: true, Linger: short}
	for name, c := range map[string]struct {
		child        string
		signal       syscall.Signal // ends the wait of the program
		then         string
		plan         plan
		warns, fails bool
	}{
		"a success":                 {child, syscall.SIGUSR1, "exit 0", locked, false, true},
		"a success without a lock":  {child, syscall.SIGUSR1, "exit 0", plan{Linger: short}, false, true},
		"a success in a playground": {child, syscall.SIGUSR1, "exit 0", plan{}, false, false},
		"a failure":                 {child, syscall.SIGUSR1, "exit 3", locked, true, false},
		"the program is killed":     {child, syscall.SIGUSR1, "kill -s KILL $$", plan{Linger: time.Hour}, false, false},
		"a success after a signal":  {child, syscall.SIGTERM, "exit 0", plan{Linger: time.Hour}, false, true},
		"a detached helper":         {detached, syscall.SIGUSR1, "exit 0", locked, true, false},
		"work in another group":     {grouped, syscall.SIGUSR1, "exit 0", locked, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if c.child != child && runtime.GOOS != "linux" {
				t.Skip("only on Linux does a job include a process that has left its group")
			}
			line := fmt.Sprintf("trap '' USR1 TERM; %s trap '%s' USR1 TERM; echo; wait", c.child, c.then)
			last, warning := runPlan(t, line, c.plan, c.signal)
			forServer := map[bool]string{true: "`systemctl start`", false: "`setsid`"}[c.plan.Locked]
			namesWait := strings.Contains(warning+last.Failure, "`wait`")
			warns, fails := strings.Contains(warning, forServer), strings.Contains(last.Failure, forServer)
			if warns != c.warns || fails != c.fails || namesWait != ((warns || fails) && c.child != detached) {
				t.Errorf("standard error has %q, and the last report is %+v", warning, last)
			}
		})
	}
}

// With this argument, the test's program makes a process group of its own, as GNU's timeout does. BusyBox's does not.
const sleepInOwnGroup = "sleep-in-own-group"

var _ = func() bool {
	if len(os.Args) == 2 && os.Args[1] == sleepInOwnGroup {
		_ = syscall.Setpgid(0, 0)
		time.Sleep(time.Hour)
		os.Exit(0)
	}
	return true
}()

// The child writes its file only after the program has ended.
func TestSupervisedJobFinishesItsOutput(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "out")
	const line = `(while kill -0 $$; do sleep 0.01; done; sleep 0.1; echo x >"$0") 2>&- &`
	cmd := exec.Command("/bin/sh", "-c", line, file)
	code, err := Supervise(t.Context(), cmd, Terms{})
	if written, _ := os.ReadFile(file); code != 0 || err != nil || string(written) != "x\n" {
		t.Errorf("exit code %d, %v; the file has %q", code, err, written)
	}
}

// runPlan runs a line, and signals the job once it has printed something. warning is its standard error.
func runPlan(t *testing.T, line string, p plan, sig syscall.Signal) (last report, warning string) {
	r, w := io.Pipe()
	var stderr strings.Builder
	cmd := exec.Command("/bin/sh", "-c", line)
	cmd.Stdout, cmd.Stderr = w, &stderr
	p.MaxSilence = time.Hour
	j := startPlan(t, cmd, p)
	_, _ = r.Read(make([]byte, 1))
	j.forward(sig)
	last = j.follow(nil, nil)
	j.Close()
	return last, stderr.String()
}

// startPlan starts a program with the other fields of a plan.
func startPlan(t *testing.T, cmd *exec.Cmd, p plan) *job {
	j := &job{Series: new(Series), echoes: map[os.Signal]int{}}
	if err := j.startHelpers(cmd); err != nil {
		t.Fatal(err)
	}
	p.Path, p.Args, p.Env, p.Group = cmd.Path, cmd.Args, cmd.Environ(), j.relay.cmd.Process.Pid
	j.supervisor.send(order{Kind: startJob, Plan: &p})
	return j
}

// This initializer runs before the relay does, like that of a package that the executable imports.
var _ = func() bool {
	if os.Args[0] == relayName {
		os.Stdout.Write([]byte{byte(syscall.SIGWINCH), byte(syscall.SIGWINCH)})
	}
	return true
}()

func TestOutputOfAnInitializerIsNoSignal(t *testing.T) {
	t.Parallel()
	relay, err := startHelper(relayName, new(exec.Cmd))
	if err != nil {
		t.Fatal(err)
	}
	defer relay.close()
	relay.send(order{Kind: readyRelay})
	if first := <-relay.reports; first.Kind != relayReady {
		t.Errorf("the relay reports %+v", first)
	}
}

func TestArgsDefaultToThePath(t *testing.T) {
	t.Parallel()
	cmd := &exec.Cmd{Path: "/bin/sh", Stdin: strings.NewReader(`[ "$0" = /bin/sh ]`)}
	if code, err := Run(t.Context(), cmd, nil); code != 0 || err != nil {
		t.Errorf("exit code %d: %v", code, err)
	}
}

func TestDefaultPath(t *testing.T) {
	t.Setenv("PATH", "")
	for name, want := range map[string]syscall.Errno{"uname": 0, "no-such-program": syscall.ENOENT} {
		path, errno := findProgram(name)
		if errno != want || (want == 0 && !filepath.IsAbs(path)) {
			t.Errorf("%s is found at %q with the error %d, want %d", name, path, errno, want)
		}
	}
}

// The job is ending already when kv falls silent. The lease may then end before the first grace does.
func TestEarliestTimeToKillCounts(t *testing.T) {
	t.Parallel()
	var s supervisor // it has no process to signal
	for _, grace := range []time.Duration{time.Hour, time.Second, time.Hour} {
		s.end(grace)
	}
	if left := time.Until(s.killAt); left > time.Second {
		t.Errorf("the job must be killed within a second, but may run for %v", left)
	}
}

// The program has ended and its group was killed, but a descendant in another group is left.
func TestLockIsKeptWhileADescendantRuns(t *testing.T) {
	t.Parallel()
	s := supervisor{Locked: true, adopts: true, killedAt: time.Now()}
	if s.finished() {
		t.Error("the job counts as finished, so its lock is released while a descendant runs")
	}
	s.childless = true
	if !s.finished() {
		t.Error("a job without processes keeps its lock")
	}
}
