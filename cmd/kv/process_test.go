package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"kv/client"
)

// process is a `kv node` that runs.
type process struct {
	cmd    *exec.Cmd
	exited chan struct{}

	mu     sync.Mutex
	output bytes.Buffer // guarded by mu
}

// Write implements io.Writer for what the process writes.
func (p *process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(b)
}

func (p *process) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

// start starts `kv node ARGS`. The end of the test kills it, and shows what it wrote if the test failed.
func start(t testing.TB, env []string, args ...string) *process {
	t.Helper()
	return startCommand(t, kvCommand(t, env, append([]string{"node"}, args...)...))
}

// startCommand is start for a command that the test has prepared, possibly with an output of its own.
func startCommand(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	p, args := &process{cmd: cmd, exited: make(chan struct{})}, cmd.Args[1:]
	if cmd.Stdout == nil {
		cmd.Stdout, cmd.Stderr = p, p
	}
	must(t, p.cmd.Start())
	go func() {
		defer close(p.exited)
		p.cmd.Wait() // the process state tells
	}()
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		<-p.exited
		for _, trouble := range []string{"WARNING: DATA RACE", "panic: ", "fatal error: "} {
			if strings.Contains(p.text(), trouble) {
				t.Errorf("a node wrote %q", trouble)
			}
		}
		if t.Failed() {
			t.Logf("kv %s wrote:\n%s", strings.Join(args, " "), p.text())
		}
	})
	return p
}

// signal sends a signal to the process.
func (p *process) signal(t testing.TB, s syscall.Signal) {
	t.Helper()
	sendSignal(t, p.cmd, s)
}

// kill ends the process as kill -9 does.
func (p *process) kill(t testing.TB) {
	t.Helper()
	p.signal(t, syscall.SIGKILL)
	p.wait(t)
}

// wait waits for the end of the process and returns its exit code.
func (p *process) wait(t testing.TB) int {
	t.Helper()
	select {
	case <-p.exited:
		return p.cmd.ProcessState.ExitCode()
	case <-time.After(mostWait):
		t.Fatalf("the process goes on:\n%s", p.text())
		return 0
	}
}

// waitWritten waits until the process has written one of the texts.
func (p *process) waitWritten(t testing.TB, texts ...string) {
	t.Helper()
	waitFor(t, strings.Join(texts, " or "), func() (bool, any) {
		written := p.text()
		select {
		case <-p.exited:
			t.Fatalf("the process ended with exit code %d before it wrote %q", p.cmd.ProcessState.ExitCode(), texts)
		default:
		}
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(written, text) }), "it wrote " + written
	})
}

// member is a node and what it takes to start it again.
type member struct {
	*process
	name, dir string
	kv, raft  int
}

// newMember makes a node that has not run yet.
func newMember(t testing.TB, name string) *member {
	t.Helper()
	return &member{name: name, dir: t.TempDir(), kv: freePort(t), raft: freePort(t)}
}

// address is where clients reach the node.
func (m *member) address() string { return fmt.Sprintf("127.0.0.1:%d", m.kv) }

// The ways to tell a node its settings.
func (m *member) environment() []string {
	return []string{fmt.Sprint("KV_PORT=", m.kv), fmt.Sprint("RAFT_PORT=", m.raft), "DATA_DIR=" + m.dir, "NODE_ID=" + m.name}
}

func (m *member) flags() []string {
	return []string{"-kv-port", fmt.Sprint(m.kv), "-raft-port", fmt.Sprint(m.raft), "-data-dir", m.dir, "-node-id", m.name}
}

func (m *member) longFlags() []string {
	return []string{fmt.Sprint("--kv-port=", m.kv), fmt.Sprint("--raft-port=", m.raft), "--data-dir=" + m.dir, "--node-id=" + m.name}
}

// start starts the node. Without env and args it has only its data directory.
func (m *member) start(t testing.TB, env []string, args ...string) {
	t.Helper()
	if env == nil && args == nil {
		env = []string{"DATA_DIR=" + m.dir}
	}
	m.process = start(t, env, args...)
}

// ready waits until the node belongs to a cluster.
func (m *member) ready(t testing.TB) {
	t.Helper()
	m.waitWritten(t, m.name+" is a member of cluster", "joined cluster")
}

// portsTried has the ports that this process has tried to claim. No port is given out twice, because the nodes of a
// test that is ending may still call it.
var portsTried sync.Map

// claimPort reserves a TCP port until the test ends. It reports false if the port is in use, or another test has
// reserved it. That test may be in another process, so the claim is a UDP socket with the same port.
func claimPort(t testing.TB, port int) bool {
	if _, tried := portsTried.LoadOrStore(port, true); tried {
		return false
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	claim, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	t.Cleanup(func() { claim.Close() })
	l, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	l.Close()
	return true
}

// freePort returns a port that no other test gets. It lies below the range from which systems take the
// ports of connections, so that it stays free while its node is down.
func freePort(t testing.TB) int {
	t.Helper()
	for range 1000 {
		if port := 20000 + rand.IntN(12000); claimPort(t, port) {
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

const (
	// steadyLeader is a flag for all nodes of a cluster in which a busy machine must cause no election.
	steadyLeader = "-heartbeat-timeout=10s"
	// patiently is a flag for a command that must outlast the elections which a busy machine causes.
	patiently = "-timeout=1m"
)

// newTrio starts three nodes at the same time, each told its settings in another way, and waits until
// all of them vote.
func newTrio(t testing.TB) []*member {
	t.Helper()
	n1, n2, n3 := newMember(t, "n1"), newMember(t, "n2"), newMember(t, "n3")
	n1.start(t, n1.environment(), "-bootstrap")
	n2.start(t, nil, append(n2.flags(), "-join", n1.address())...)
	n3.start(t, nil, append(n3.longFlags(), "--join="+n1.address()+","+n2.address())...)
	all := []*member{n1, n2, n3}
	for _, m := range all {
		m.ready(t)
	}
	waitVoters(t, connect(t, all...), 3)
	return all
}

// connect opens a client on some members.
func connect(t testing.TB, members ...*member) *client.Client {
	t.Helper()
	var addrs []string
	for _, m := range members {
		addrs = append(addrs, m.address())
	}
	c, err := client.Dial(addrs, client.WithTimeout(mostWait))
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// waitVoters waits until a leader reaches n voters.
func waitVoters(t testing.TB, c *client.Client, n int) {
	t.Helper()
	waitFor(t, fmt.Sprintf("%d voters", n), func() (bool, any) {
		h, err := c.Health(t.Context())
		return h.Quorum && h.Reachable == n, fmt.Sprint(h.Reachable, err)
	})
}

// waitLeader waits until one of the members leads a majority, and returns it.
func waitLeader(t testing.TB, members ...*member) (leader *member) {
	t.Helper()
	c := connect(t, members...)
	waitFor(t, "a leader", func() (bool, any) {
		h, err := c.Health(t.Context())
		for _, m := range members {
			if h.Quorum && m.name == h.Leader.Name {
				leader = m
			}
		}
		return leader != nil, err
	})
	return leader
}

// others returns all members but one.
func others(all []*member, one *member) []*member {
	return slices.DeleteFunc(slices.Clone(all), func(m *member) bool { return m == one })
}

// get reads a key and fails the test unless it has the value.
func get(t testing.TB, c *client.Client, key, want string, opts ...client.ReadOption) {
	t.Helper()
	got, err := c.Get(t.Context(), key, opts...)
	must(t, err)
	if got.KV == nil || string(got.KV.Value) != want {
		t.Fatalf("get %s = %v, want %q", key, got.KV, want)
	}
}

// getAtRestarted is get at a member whose port was closed a moment ago. A client waits only 100 ms for a new connection
// to such a member, and a busy machine may need longer. TestReconnectAfterRestart of the client checks that wait.
func getAtRestarted(t testing.TB, c *client.Client, m *member, key, want string) {
	t.Helper()
	waitFor(t, "a new connection to "+m.name, func() (bool, any) {
		_, err := c.Get(t.Context(), key, client.At(m.address()), client.Stale())
		return !errors.Is(err, client.ErrUnreachable), err
	})
	get(t, c, key, want, client.At(m.address()))
}

func put(t testing.TB, c *client.Client, key, value string) {
	t.Helper()
	_, err := c.Put(t.Context(), key, []byte(value))
	must(t, err)
}

// background is start for any command of kv.
func background(t *testing.T, args ...string) *process {
	t.Helper()
	return startCommand(t, kvCommand(t, nil, args...))
}
