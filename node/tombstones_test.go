package node_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The steps of docs/use/undo.md remove the name of a deleted key, which an automatic compaction leaves in each
// snapshot.
func TestNameOfDeletedKeyIsRemoved(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const name = "patients/ada"
		ctx, dir := testContext(t), ""
		n := openNode(ctx, t, func(cfg *node.Config) { dir, cfg.HistoryRevisions = cfg.DataDir, 2 })
		must := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		newSnapshotHasName := func() bool {
			must(api(t, n).Snapshot(ctx, new(kvv1.SnapshotRequest)))
			status, err := api(t, n).Status(ctx, new(kvv1.StatusRequest))
			must(status, err)
			newest := fmt.Sprintf("*-%d-*", status.GetLastSnapshotIndex())
			files, _ := filepath.Glob(filepath.Join(dir, "snapshots", newest, "state.bin"))
			if len(files) != 1 {
				t.Fatalf("the newest snapshot has the files %q", files)
			}
			state, err := os.ReadFile(files[0])
			must(state, err)
			return bytes.Contains(state, []byte(name))
		}
		deleted := put(ctx, t, n, name, "v") + 1
		must(api(t, n).Delete(ctx, &kvv1.DeleteRequest{Key: []byte(name)}))
		for range 10 {
			put(ctx, t, n, "other", "v")
		}
		await(ctx, t, "a compaction", func() bool {
			status, _ := api(t, n).Status(ctx, new(kvv1.StatusRequest))
			return status.GetOldestRevision() > deleted
		})
		if !newSnapshotHasName() {
			t.Error("the name is gone already, so the manual needs no steps")
		}
		must(api(t, n).Compact(ctx, &kvv1.CompactRequest{Revision: put(ctx, t, n, "compacted", "yes")}))
		if newSnapshotHasName() {
			t.Error("the snapshot still has the name")
		}
	})
}
