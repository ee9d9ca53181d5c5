package node_test

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A member notices the loss of each file that it needs for its next start.
func TestDeletedFiles(t *testing.T) {
	t.Parallel()
	for _, pattern := range []string{"FORMAT", "member.json", "vote", "log/meta", "log/*1.seg", "snapshots/*/state.bin"} {
		t.Run(pattern, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				ctx, dir := testContext(t), ""
				n := openNode(ctx, t, func(cfg *node.Config) { dir = cfg.DataDir })
				put(ctx, t, n, "k", "v")
				if _, err := api(t, n).Snapshot(ctx, new(kvv1.SnapshotRequest)); err != nil || n.Live() != nil {
					t.Fatal(err, n.Live())
				}
				files, _ := filepath.Glob(filepath.Join(dir, pattern))
				if len(files) != 1 || os.Remove(files[0]) != nil {
					t.Fatalf("cannot remove %q", files)
				}
				if filepath.Ext(pattern) == ".seg" { // as from a backup; the member does not write to this file
					if err := os.WriteFile(files[0], nil, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				await(ctx, t, "the member to notice", func() bool { return errors.Is(n.Live(), kverr.ErrDataDeleted) })
				_, err := api(t, n).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
				fails(t, "a put", err, kverr.ErrDataDeleted)
				if value, _ := get(ctx, t, n, "k"); value != "v" {
					t.Errorf("the key has the value %q", value)
				}
			})
		})
	}
}

// Leadership moves to the member that still has its files.
func TestDeletedLeaderHandsOver(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows does not delete a data directory that is in use")
	}
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, dirs := testContext(t), make(map[string]string)
		c := newCluster(ctx, t, func(cfg *node.Config) { dirs[cfg.Name] = cfg.DataDir })
		if err := errors.Join(os.RemoveAll(dirs["n2"]), os.RemoveAll(dirs["n1"])); err != nil {
			t.Fatal(err)
		}
		await(ctx, t, "a write", func() bool {
			resp, err := api(t, c.Node("n3")).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
			if by := resp.GetHeader().GetMember(); err == nil && by != "n3" {
				t.Errorf("%s has confirmed a write", by)
			}
			return err == nil
		})
	})
}
