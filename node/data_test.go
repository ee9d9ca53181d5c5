package node_test

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// refused fails the test unless a node refuses the damaged directory of cfg, and names the file and
// what to do.
func refused(t *testing.T, file, what string, cfg node.Config) {
	t.Helper()
	bind(t, &cfg)
	n, err := node.Open(cfg)
	if err == nil {
		n.Kill()
	} else {
		cfg.KVListener.Close()
		cfg.RaftListener.Close()
	}
	if err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), "empty") {
		t.Errorf("%s: %v", what, err)
	}
}

// A node refuses a directory that has the data of another member, or data without an identity.
func TestDataOfAnotherMember(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var used string
		n := openNode(ctx, t, func(cfg *node.Config) { used = cfg.DataDir })
		put(ctx, t, n, "k", "v")
		n.Kill()
		identity := filepath.Join(used, "member.json")
		if err := os.Rename(identity, identity+".bak"); err != nil {
			t.Fatal(err)
		}
		refused(t, used, "start without an identity", node.Config{DataDir: used})
		refused(t, used, "bootstrap without an identity", node.Config{DataDir: used, Bootstrap: true})

		// The identity of a node without a cluster does not match the log either.
		waiting := node.Config{DataDir: t.TempDir()}
		bind(t, &waiting)
		w, err := node.Open(waiting)
		if err != nil {
			t.Fatal(err)
		}
		w.Kill()
		data, err := os.ReadFile(filepath.Join(waiting.DataDir, "member.json"))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(identity, data, 0o600); err != nil {
			t.Fatal(err)
		}
		refused(t, used, "bootstrap with the identity of another node", node.Config{DataDir: used, Bootstrap: true})
	})
}

func TestDamagedSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		dir := t.TempDir()
		n := openNode(ctx, t, func(cfg *node.Config) { cfg.DataDir = dir })
		put(ctx, t, n, "k", "v")
		if _, err := api(t, n).Snapshot(ctx, &kvv1.SnapshotRequest{KeepEntries: 1}); err != nil {
			t.Fatal(err)
		}
		n.Kill()
		states, err := filepath.Glob(filepath.Join(dir, "snapshots", "*", "state.bin"))
		if err != nil || len(states) != 1 {
			t.Fatal(states, err)
		}
		state, err := os.ReadFile(states[0])
		if err != nil {
			t.Fatal(err)
		}
		flipped := bytes.Clone(state)
		flipped[len(flipped)/2] ^= 1
		for what, damaged := range map[string][]byte{"a flipped bit": flipped, "an empty file": nil, "a missing end": state[:len(state)-1]} {
			if err := os.WriteFile(states[0], damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			refused(t, filepath.Dir(states[0]), what, node.Config{DataDir: dir})
		}
		if err := os.Remove(states[0]); err != nil {
			t.Fatal(err)
		}
		refused(t, filepath.Dir(states[0]), "no file", node.Config{DataDir: dir})
	})
}

// A new -host changes the addresses that depend on it.
func TestChangeHost(t *testing.T) {
	t.Parallel()
	cfg := node.Config{DataDir: t.TempDir()}
	for _, start := range []struct{ host, advertise, want string }{
		{"127.0.0.1", "", "127.0.0.1"},
		{"127.0.0.2", "", "127.0.0.2"},
		{"", "", "127.0.0.2"},
		{"", "example.com", "example.com"},
		{"127.0.0.3", "", "example.com"},
		{"", "::1", "::1"},
	} {
		cfg.Host, cfg.Advertise = start.host, start.advertise
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		for _, address := range []string{n.KVAddress(), n.RaftAddress()} {
			if host, _, err := net.SplitHostPort(address); err != nil || host != start.want {
				t.Errorf("with -host %q and -advertise %q: %s, %v", start.host, start.advertise, address, err)
			}
		}
		n.Stop(context.Background())
	}
}

func TestAdvertisedAddresses(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ advertise, raft, kvWant, raftWant string }{
		{"a.example:18080", "", "a.example:18080", "a.example:9999"},
		{"a.example:18080", ":19090", "a.example:18080", "a.example:19090"},
		{":18080", "b.example", "127.0.0.1:18080", "b.example:9999"},
		{"[::1]:18080", "[::2]", "[::1]:18080", "[::2]:9999"},
	} {
		cfg := node.Config{DataDir: t.TempDir(), Advertise: tc.advertise, AdvertiseRaft: tc.raft}
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ := net.SplitHostPort(cfg.RaftListener.Addr().String())
		if want := strings.Replace(tc.raftWant, "9999", port, 1); n.KVAddress() != tc.kvWant || n.RaftAddress() != want {
			t.Errorf("%q, %q: clients connect to %s, nodes to %s", tc.advertise, tc.raft, n.KVAddress(), n.RaftAddress())
		}
		n.Stop(context.Background())
	}
}
