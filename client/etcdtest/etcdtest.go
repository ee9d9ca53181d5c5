// Package etcdtest starts real members of etcd for tests. $KV_ETCD names the program, of any version from 3.4 on;
// `make on-etcd` sets it.
package etcdtest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/client"
)

// Cluster is running members, which are named n1, n2 and so on. They end with the test.
type Cluster struct {
	// Addresses are the client addresses HOST:PORT.
	Addresses []string

	members []*exec.Cmd
}

// Config is added to the configuration file of each member. With "client-transport-security", clients need TLS.
type Config map[string]any

// Start starts a cluster and waits for its leader, using a client with options. Without $KV_ETCD it skips the test.
func Start(t *testing.T, members int, extra Config, options ...client.Option) *Cluster {
	t.Helper()
	program := os.Getenv("KV_ETCD")
	if program == "" {
		t.Skip("KV_ETCD names no etcd; see `make on-etcd`")
	}
	for attempt := 1; ; attempt++ { // another process may take a port first
		c, dir := new(Cluster), t.TempDir()
		t.Cleanup(c.stop)
		err := c.start(t.Context(), program, dir, members, extra, options)
		if err == nil {
			return c
		}
		if c.stop(); attempt == 3 {
			log, _ := os.ReadFile(filepath.Join(dir, "log"))
			t.Fatalf("start etcd: %v\n%s", err, log)
		}
	}
}

func (c *Cluster) start(ctx context.Context, program, dir string, members int, extra Config, options []client.Option) error {
	free, err := freeAddresses(2 * members)
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	c.Addresses = free[:members]
	var peers []string
	for i, address := range free[members:] {
		peers = append(peers, fmt.Sprintf("n%d=http://%s", i+1, address))
	}
	for i, address := range c.Addresses {
		name, peer, _ := strings.Cut(peers[i], "=")
		url := "http://" + address
		if extra["client-transport-security"] != nil {
			url = "https://" + address
		}
		config := Config{"name": name, "data-dir": filepath.Join(dir, name), "listen-client-urls": url, "advertise-client-urls": url,
			"listen-peer-urls": peer, "initial-advertise-peer-urls": peer, "initial-cluster": strings.Join(peers, ","),
			"bcrypt-cost": 4, "unsafe-no-fsync": true}
		maps.Copy(config, extra)
		text, _ := json.Marshal(config) // it has only texts and numbers
		file := filepath.Join(dir, name+".json")
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
		member := exec.Command(program, "--config-file", file)
		member.Stderr = log
		if err := member.Start(); err != nil {
			return err
		}
		c.members = append(c.members, member)
	}
	probe, err := client.Dial(c.Addresses, append(options, client.WithEtcd("", ""))...)
	if err != nil {
		return err
	}
	defer probe.Close()
	for _, address := range c.Addresses {
		for _, err = probe.Get(ctx, "k", client.At(address)); err != nil; _, err = probe.Get(ctx, "k", client.At(address)) {
			if time.Sleep(20 * time.Millisecond); ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

func freeAddresses(n int) (addresses []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}

// Kill ends the member with an index at once.
func (c *Cluster) Kill(i int) {
	_ = c.members[i].Process.Kill() // it may have ended before
	_ = c.members[i].Wait()
}

func (c *Cluster) stop() {
	for i := range c.members {
		c.Kill(i)
	}
}
