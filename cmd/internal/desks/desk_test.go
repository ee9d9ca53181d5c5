//go:build desks

package desks

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"kv/internal/test/must"
)

var (
	program  = flag.String("kv", "", "the `PROGRAM` kv that is tested")
	emulator = flag.String("emulator", "", "run kv with this `PROGRAM`, such as qemu-aarch64")
)

const (
	// patience is the limit for one command or wait. An emulator on a busy machine is very slow.
	patience = 3 * time.Minute
	// heartbeat is so long that only a kill causes an election.
	heartbeat = "10s"
)

// desk is a computer on which kv has never run.
type desk struct {
	t       *testing.T
	program string // the absolute path of kv
	dir     string // the working directory and the home directory
}

func newDesk(t *testing.T) *desk {
	path, err := filepath.Abs(*program)
	if err == nil {
		path, err = exec.LookPath(path) // on Windows, it adds .exe
	}
	if err != nil {
		t.Fatalf("-kv must name the program kv: %v", err)
	}
	dir := filepath.Join(t.TempDir(), "Zoë Doe") // as the home directory of many users of Windows
	must.NoError(t, os.Mkdir(dir, 0o700))
	return &desk{t: t, program: path, dir: dir}
}

// command returns a command of kv that knows nothing of the clusters and logins of whoever runs the test.
func (d *desk) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, d.program, args...)
	if *emulator != "" {
		cmd = exec.CommandContext(ctx, *emulator, cmd.Args...)
	}
	cmd.Dir, cmd.WaitDelay = d.dir, time.Second
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "KV_") })
	homes := []string{"HOME", "XDG_CONFIG_HOME", "XDG_STATE_HOME", "USERPROFILE", "APPDATA", "LOCALAPPDATA"}
	for _, name := range homes {
		cmd.Env = append(cmd.Env, name+"="+d.dir)
	}
	return cmd
}

// run runs a command of kv that must succeed, and returns its standard output.
func (d *desk) run(args ...string) string {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), patience)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := d.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		d.t.Fatalf("kv %q: %v\n%s%s", args, err, &stdout, &stderr)
	}
	return stdout.String()
}

// node is a `kv node` with its ports and its data directory.
type node struct {
	desk     *desk
	name     string
	kvPort   string
	raftPort string
	process  *exec.Cmd // nil while the node does not run
}

// startNode starts a new node. The arguments say whether it creates a cluster or joins one.
func (d *desk) startNode(name string, args ...string) *node {
	d.t.Helper()
	ports := freePorts(d.t, 2)
	n := &node{desk: d, name: name, kvPort: ports[0], raftPort: ports[1]}
	d.t.Cleanup(n.kill)
	n.start(args...)
	return n
}

func (n *node) address() string { return "localhost:" + n.kvPort }

// start starts the process, and waits until it says that it serves.
func (n *node) start(args ...string) {
	t := n.desk.t
	t.Helper()
	log, err := os.CreateTemp(n.desk.dir, n.name+"-*.log")
	must.NoError(t, err)
	defer log.Close()
	printed := func() string {
		text, err := os.ReadFile(log.Name())
		must.NoError(t, err)
		return string(text)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s has printed:\n%s", n.name, printed())
		}
	})
	process := n.desk.command(context.Background(), append([]string{
		"node", "-node-id", n.name, "-kv-port", n.kvPort, "-raft-port", n.raftPort, "-data-dir", "data/" + n.name,
		"-heartbeat-timeout", heartbeat, "-join-timeout", patience.String(),
	}, args...)...)
	process.Stdout, process.Stderr = log, log
	must.NoError(t, process.Start())
	n.process = process
	await(t, n.name+" to serve", func() bool { return strings.Contains(printed(), "Open a shell") })
}

// kill ends the process without a warning.
func (n *node) kill() {
	if n.process != nil {
		_ = n.process.Process.Kill() // it may have ended by itself
		_ = n.process.Wait()         // its error is the kill
		n.process = nil
	}
}

// run runs commands of the shell, given the address of this node, and returns their output.
func (n *node) run(line string) string {
	n.desk.t.Helper()
	return n.desk.run("repl", n.address(), "-timeout", "1m", "-c", line)
}

// expect waits until an expectation of the shell holds, such as "get a == 1".
func (n *node) expect(expectation string) {
	n.desk.t.Helper()
	n.run(fmt.Sprintf("expect %s within %s", expectation, patience/2))
}

func freePorts(t *testing.T, count int) (ports []string) {
	for range count {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must.NoError(t, err)
		defer listener.Close() // not earlier, so that the ports differ
		ports = append(ports, strconv.Itoa(listener.Addr().(*net.TCPAddr).Port))
	}
	return ports
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("waited %s for %s", patience, what)
		}
	}
}
