// Package programs runs real programs against three processes of kv with their default settings: etcd's gRPC resolver
// and its elections, HAProxy and Traefik. `make etcd-programs` builds kv and puts it into the PATH.
package programs

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var nodeFlags = flag.String("node-flags", "", "more `flags` for each node, such as -max-cluster-version=3")

// timeout bounds each wait. Only a failing test reaches it.
const timeout = time.Minute

// cluster is three members, and the directory in which all programs of a test run.
type cluster struct {
	t         *testing.T
	dir       string
	secured   bool
	addresses []string
	flags     []string // of each start of each member
	members   []*exec.Cmd
}

func newCluster(t *testing.T, secured bool) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), secured: secured}
	for i := range 3 {
		port, name := freePort(t), fmt.Sprint("n", i+1)
		c.addresses = append(c.addresses, "127.0.0.1:"+port)
		c.flags = append(c.flags, fmt.Sprintf("node -node-id %s -data-dir %[1]s -kv-port %s -raft-port %s %s",
			name, port, freePort(t), *nodeFlags))
		first := " -join " + c.addresses[0]
		switch {
		case i == 0:
			first = fmt.Sprint(" -bootstrap -secure=", secured)
		case secured:
			first += " -token " + c.kv("token")
		}
		c.members = append(c.members, c.start("kv", c.flags[i]+first))
		c.awaitVoters()
	}
	return c
}

var nextPort = 23000 + os.Getpid()%80*100

// freePort returns a port below those of outgoing connections, one of which could take it while a member restarts.
func freePort(t *testing.T) string {
	for nextPort++; nextPort < 32000; nextPort++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", nextPort)); err == nil {
			l.Close()
			return fmt.Sprint(nextPort)
		}
	}
	t.Fatal("no port is free")
	return ""
}

func (c *cluster) command(program, args string) *exec.Cmd {
	cmd := exec.CommandContext(c.t.Context(), program, strings.Fields(args)...)
	cmd.Dir, cmd.Env = c.dir, []string{"HOME=" + c.dir, "KV_ADDR=" + strings.Join(c.addresses, ",")}
	return cmd
}

// start starts a program that ends with the test. Its output is shown if the test fails.
func (c *cluster) start(program, args string) *exec.Cmd {
	log, err := os.CreateTemp(c.dir, "log")
	require.NoError(c.t, err)
	defer log.Close()
	cmd := c.command(program, args)
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(c.t, cmd.Start())
	c.t.Cleanup(func() {
		_ = cmd.Wait() // it was killed, or has been waited for
		if text, _ := os.ReadFile(log.Name()); c.t.Failed() {
			c.t.Logf("%s %s:\n%s", program, args, text[max(0, len(text)-2000):])
		}
	})
	return cmd
}

// try runs a command of kv as an admin.
func (c *cluster) try(args string) (string, error) {
	if c.secured {
		args += " -credentials " + filepath.Join("n1", "member.pem")
	}
	out, err := c.command("kv", args).Output()
	if exit, ok := err.(*exec.ExitError); ok {
		err = fmt.Errorf("kv %s: %w: %s", args, err, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (c *cluster) kv(args string) string {
	out, err := c.try(args)
	require.NoError(c.t, err)
	return out
}

func (c *cluster) await(what string, try func(context.Context) error) {
	c.t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(50 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		err := try(ctx)
		if cancel(); err == nil {
			return
		}
		require.True(c.t, time.Now().Before(end), "waiting for %s: %v", what, err)
	}
}

// awaitVoters waits until all members vote and answer.
func (c *cluster) awaitVoters() {
	c.await("the members", func(context.Context) error {
		out, err := c.try("members -o json")
		if n := strings.Count(out, `"role":"follower"`); err == nil && n < len(c.members)-1 {
			return fmt.Errorf("they are %s", out)
		}
		for i := 0; err == nil && i < len(c.members); i++ {
			_, err = c.try(fmt.Sprint("list none/ -at n", i+1))
		}
		return err
	})
}

func (c *cluster) stop(i int) {
	require.NoError(c.t, c.members[i].Process.Signal(syscall.SIGTERM))
	require.NoError(c.t, c.members[i].Wait())
}

func (c *cluster) restartEach() {
	for i := range c.members {
		c.stop(i)
		c.members[i] = c.start("kv", c.flags[i])
		c.awaitVoters()
	}
}

func (c *cluster) connect(cfg clientv3.Config) *clientv3.Client {
	cfg.Logger = zap.NewNop()
	etcd, err := clientv3.New(cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { etcd.Close() })
	return etcd
}
