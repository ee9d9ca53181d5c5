//go:build slow

package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"kv/node/nodetest/slowlink"
	"kv/node/nodetest/testsched"
	"kv/repl/shelltest/testjob"
)

const (
	// timeout bounds each wait.
	timeout = time.Minute
	// programTimeout bounds the run of a program, which may be a script with several waits.
	programTimeout = 5 * timeout
)

// repository is the root of the project.
const repository = "../../.."

// TestMain keeps the data in memory. On a disk that other programs use, a sync can take longer than an election
// timeout. A cluster then loses its leader, and the scripts wait in vain for what only a leader does.
func TestMain(m *testing.M) {
	testjob.Supervise()
	testsched.UseMemoryDir()
	m.Run()
}

// programs returns the paths of the last release and of this version, and makes the test parallel.
func programs(t *testing.T) (release, current string) {
	t.Helper()
	release, current = os.Getenv("KV_RELEASE"), os.Getenv("KV_NEW")
	if current == "" {
		t.Skip("run by make compat")
	}
	t.Parallel()
	return release, current
}

// place is the directory in which programs run, and their environment. The directory is also their home, and holds
// their temporary files, such as the data of a playground.
type place struct {
	t   *testing.T
	dir string
	env []string
}

func newPlace(t *testing.T) place {
	dir := t.TempDir()
	return place{t, dir, []string{"HOME=" + dir, "TMPDIR=" + dir, "PATH=" + os.Getenv("PATH")}}
}

// with returns the place with more variables.
func (p place) with(env ...string) place {
	p.env = slices.Concat(p.env, env)
	return p
}

// command returns a program with a line of arguments, which sh splits.
func (p place) command(ctx context.Context, program, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", `exec "$0" `+line, program)
	cmd.Dir, cmd.Env = p.dir, p.env
	return cmd
}

// result is how a program has ended.
type result struct {
	code     int
	out, err string
}

func (p place) run(program, line string) result {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), programTimeout)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := p.command(ctx, program, line)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		p.t.Fatalf("%s %s does not end: %v\n%s\nthe end of its output:\n%s",
			program, line, err, &errs, tail(out.Bytes()))
	}
	return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}

// tail returns as much of the end of a text as is worth showing after a failure.
func tail(text []byte) []byte { return text[max(0, len(text)-2000):] }

// output returns the output of a program that must succeed.
func (p place) output(program, line string) string {
	p.t.Helper()
	r := p.run(program, line)
	if r.code != 0 {
		p.t.Fatalf("%s %s: exit code %d\n%s%s", program, line, r.code, r.out, r.err)
	}
	return strings.TrimSpace(r.out)
}

// ask returns the output of a command that needs the cluster. It sets -timeout, because on a busy machine an election
// can outlast the default of 5 s.
func (p place) ask(program, line string) string {
	p.t.Helper()
	return p.output(program, fmt.Sprintf("%s -timeout %v", line, timeout/2))
}

// decode reads the JSON output of a program into v, and reports whether the program succeeded.
func (p place) decode(program, line string, v any) bool {
	p.t.Helper()
	r := p.run(program, line+" -o json")
	return r.code == 0 && json.Unmarshal([]byte(r.out), v) == nil
}

func (p place) await(what string, cond func() bool) {
	p.t.Helper()
	for end := time.Now().Add(timeout); !cond(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("timeout while waiting for %s", what)
		}
	}
}

// member is a node with its ports and its data directory. Its process may be replaced by one of another program.
type member struct {
	place
	name, address string
	raftPort      string
	flags         string    // of every start
	process       *exec.Cmd // nil while it is stopped
}

// newMember returns a member that does not run yet. It is configured by the environment, so that is compared, too.
func (p place) newMember(name string) *member {
	port, raftPort := freePort(), freePort()
	m := &member{name: name, address: "127.0.0.1:" + port, raftPort: raftPort,
		place: p.with("NODE_ID="+name, "DATA_DIR="+name, "KV_PORT="+port, "RAFT_PORT="+raftPort)}
	p.t.Cleanup(func() {
		if m.process != nil {
			_ = m.process.Wait() // the end of the test has killed it
		}
		if log, _ := os.ReadFile(m.logFile()); p.t.Failed() && m.process != nil {
			p.t.Logf("the end of the log of %s:\n%s", name, tail(log))
		}
	})
	return m
}

// behind lets the other members reach this one through a proxy that adds a round trip, unless that is 0.
func (m *member) behind(roundTrip time.Duration) *member {
	if roundTrip == 0 {
		return m
	}
	proxy, err := slowlink.Listen("127.0.0.1:0", "127.0.0.1:"+m.raftPort, roundTrip)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { proxy.Close() })
	m.flags = "-advertise-raft " + proxy.Addr()
	return m
}

func (m *member) logFile() string { return filepath.Join(m.dir, m.name+".log") }

func (m *member) start(program, flags string) {
	m.t.Helper()
	m.process = m.command(m.t.Context(), program, fmt.Sprintf("node %s %s >>'%s' 2>&1", m.flags, flags, m.logFile()))
	if err := m.process.Start(); err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) stop() {
	m.t.Helper()
	_ = m.process.Process.Signal(syscall.SIGTERM)
	if err := m.process.Wait(); err != nil {
		m.t.Fatalf("stop %s: %v", m.name, err)
	}
	m.process = nil
}

var portsTried atomic.Int32

// freePort returns a port below those of outgoing connections, one of which could take it while a member restarts.
func freePort() string {
	for {
		port := fmt.Sprint(21100 + (os.Getpid()*50+int(portsTried.Add(1)))%900)
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			l.Close()
			return port
		}
	}
}
