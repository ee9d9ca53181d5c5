package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/node/storage"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// survivorDir returns the data directory of one of three members. It has a snapshot, later log entries,
// and a write that was never committed.
func survivorDir(t *testing.T) string {
	t.Helper()
	ctx := testContext(t)
	dir := t.TempDir()
	c, err := playground.Open(ctx, playground.Config{Nodes: 3, Dir: dir, FreePorts: true, Tune: onNetwork(t, nil)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	leader := c.Leader()
	put(ctx, t, c.Node(leader), "in the snapshot", "1")
	if _, err := api(t, c.Node(leader)).Snapshot(ctx, &kvv1.SnapshotRequest{KeepEntries: 1}); err != nil {
		t.Fatal(err)
	}
	put(ctx, t, c.Node(leader), "in the log", "2")
	for _, name := range c.Names() {
		if name != leader {
			inject(t, c, fault.Fault{Kind: fault.Cut, From: leader, To: name})
		}
	}
	if _, err := api(t, c.Node(leader)).Put(ctx, &kvv1.PutRequest{Key: []byte("not committed"), Value: []byte("3")}); err == nil {
		t.Fatal("a write without a majority succeeds")
	}
	return filepath.Join(dir, leader)
}

// editIdentity changes the identity in a data directory.
func editIdentity(t *testing.T, dir string, edit func(*storage.Identity)) {
	t.Helper()
	d, err := storage.OpenDir(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	id, err := d.Identity()
	if err != nil {
		t.Fatal(err)
	}
	edit(&id)
	if err := d.SaveIdentity(id); err != nil {
		t.Fatal(err)
	}
}

func runRecovery(t *testing.T, dir string) *node.Recovery {
	t.Helper()
	r, err := node.OpenRecovery(testContext(t), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Run(); err != nil {
		t.Fatal(err)
	}
	return r
}

// A recovery keeps all data of the survivor, also if it was interrupted and runs again.
func TestRecovery(t *testing.T) {
	t.Parallel()
	survivor := survivorDir(t)
	interrupted := func(id *storage.Identity) { id.ClusterID, id.Recovering = "new", true }
	for name, prepare := range map[string]func(t *testing.T, dir string){
		"at once":                    func(*testing.T, string) {},
		"interrupted before the log": func(t *testing.T, dir string) { editIdentity(t, dir, interrupted) },
		"interrupted after the log":  func(t *testing.T, dir string) { runRecovery(t, dir); editIdentity(t, dir, interrupted) },
		"interrupted again and again": func(t *testing.T, dir string) {
			for range 3 {
				runRecovery(t, dir)
				editIdentity(t, dir, interrupted)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				ctx := testContext(t)
				dir := filepath.Join(t.TempDir(), "data")
				if err := os.CopyFS(dir, os.DirFS(survivor)); err != nil {
					t.Fatal(err)
				}
				prepare(t, dir)
				cfg := node.Config{DataDir: dir, HeartbeatTimeout: 100 * time.Millisecond, StallTimeout: time.Minute}
				bind(t, &cfg)
				if name != "at once" {
					if _, err := node.Open(cfg); err == nil || !strings.Contains(err.Error(), "kv recover") {
						t.Fatalf("a member starts after an interrupted recovery: %v", err)
					}
				}
				r := runRecovery(t, dir)
				n, err := node.Open(cfg)
				if err != nil {
					t.Fatal(err)
				}
				defer n.Kill()
				awaitReady(ctx, t, n)
				for _, key := range []string{"in the snapshot", "in the log", "not committed"} {
					if _, ok := get(ctx, t, n, key); !ok {
						t.Errorf("the key %q is lost", key)
					}
				}
				if id, _ := n.Cluster(); id != r.ClusterID || r.Keys != 3 || fmt.Sprint(n.Voters()) != fmt.Sprint([]string{r.Name}) {
					t.Errorf("cluster %s with the voters %v, recovered %+v", id, n.Voters(), r)
				}
				members, err := api(t, n).Members(ctx, &kvv1.MembersRequest{})
				if err != nil || len(members.GetMembers()) != 1 {
					t.Errorf("the members are %v, %v", members, err)
				}
			})
		})
	}
}

func TestInvalidRecovery(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var dir string
		n := openNode(ctx, t, func(cfg *node.Config) { dir = cfg.DataDir })
		refused := func(dir, want string) {
			t.Helper()
			r, err := node.OpenRecovery(ctx, dir)
			if err == nil {
				r.Close()
			}
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
		refused(dir, "stop the node first")
		n.Kill()
		refused(dir, "the only voter")
		refused(filepath.Join(dir, "nowhere"), syscall.ENOENT.Error())
		editIdentity(t, dir, func(id *storage.Identity) { id.Name = "learner" })
		refused(dir, "does not vote")

		for _, pattern := range []string{"log/*.seg", "snapshots/*/state.bin"} {
			damaged := survivorDir(t)
			found, err := filepath.Glob(filepath.Join(damaged, pattern))
			if err != nil || len(found) == 0 {
				t.Fatal(found, err)
			}
			data, err := os.ReadFile(found[0])
			if err != nil {
				t.Fatal(err)
			}
			data[len(bytes.TrimRight(data, "\x00"))/2] ^= 1
			if err := os.WriteFile(found[0], data, 0o600); err != nil {
				t.Fatal(err)
			}
			refused(damaged, found[0])
		}

		waiting := node.Config{DataDir: t.TempDir()}
		bind(t, &waiting)
		w, err := node.Open(waiting)
		if err != nil {
			t.Fatal(err)
		}
		w.Kill()
		refused(waiting.DataDir, "never belonged")
		refused(t.TempDir(), "is empty")
	})
}

// A cluster of one member can be recovered without its identity.
func TestRecoveryWithoutIdentity(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var cfg node.Config
		n := openNode(ctx, t, func(c *node.Config) { cfg = *c })
		put(ctx, t, n, "k", "v")
		n.Kill()
		if err := os.WriteFile(filepath.Join(cfg.DataDir, "member.json"), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		bind(t, &cfg)
		if _, err := node.Open(cfg); err == nil || !strings.Contains(err.Error(), "kv recover") {
			t.Fatalf("without an identity: %v", err)
		}
		runRecovery(t, cfg.DataDir)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		awaitReady(ctx, t, n)
		if value, _ := get(ctx, t, n, "k"); value != "v" {
			t.Errorf("the key has the value %q", value)
		}

		// With several members the log does not show to which one it belongs.
		several := survivorDir(t)
		if err := os.Remove(filepath.Join(several, "member.json")); err != nil {
			t.Fatal(err)
		}
		if _, err := node.OpenRecovery(ctx, several); !errors.Is(err, storage.ErrCorrupt) {
			t.Errorf("one of several members without an identity: %v", err)
		}
	})
}
