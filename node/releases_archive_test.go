package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// This file opens what releases store from 0.12.0 on: the archive of changes.

// storedChange is a change, as `history -prefix -o json` prints it.
type storedChange struct {
	Type, Key, Value string
	Revision         uint64
	At               time.Time `json:"modified_at"`
}

// The only member n7 has a part of its archive in its snapshot, and builds the rest from its log. It keeps the archive
// in a snapshot of the newest format.
func TestReleaseKeepsItsArchive(t *testing.T) {
	t.Parallel()
	found := false
	for _, release := range releases(t) {
		if _, err := os.Stat(filepath.Join(unpack(t, release).dir, "archive.json")); err != nil {
			continue
		}
		found = true
		t.Run(release, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				ctx, c := testContext(t), unpack(t, release)
				c.addMember("7")
				n, cl := must(c.open("n7", nil)), c.client("n7")
				c.awaitNewestVersion(ctx, cl, "n7")
				c.checkArchive(ctx, cl)

				must(cl.Snapshot(ctx, c.member("n7").Address, 0))
				c.kill(n)
				must(c.open("n7", nil))
				cl = c.client("n7")
				c.checkArchive(ctx, cl)

				reverted := must(cl.Revert(ctx, "quiet/b", 3)).KV
				if reverted == nil || string(reverted.Value) != "old" || reverted.Lease == 0 {
					t.Errorf("quiet/b has returned as %+v, want its old value with a TTL", reverted)
				}
			})
		})
	}
	if !found {
		t.Error("no release has an archive of changes")
	}
}

// checkArchive compares the past of quiet/ with archive.json, and checks that busy/ has lost its early past.
func (c *storedCluster) checkArchive(ctx context.Context, cl *client.Client) {
	c.t.Helper()
	var got, want []storedChange
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(c.dir, "archive.json"))), &want); err != nil {
		c.t.Fatal(err)
	}
	for _, key := range []string{"quiet/a", "quiet/b"} {
		for change, err := range must(cl.History(ctx, key)).All() {
			kind, kv := "put", must(change, err).KV
			if change.Deleted {
				kind = "delete"
			}
			got = append(got, storedChange{kind, kv.Key, string(kv.Value), kv.ModRevision, kv.ModifiedAt})
		}
	}
	slices.SortFunc(got, func(a, b storedChange) int { return int(b.Revision) - int(a.Revision) })
	if len(want) == 0 || !slices.Equal(got, want) {
		c.t.Errorf("quiet/ has the changes\n%v, want\n%v", got, want)
	}
	if keys := must(cl.List(ctx, "quiet/", client.AtRevision(3), client.CountOnly())).Count; keys != 2 {
		c.t.Errorf("quiet/ has %d keys at revision 3, want 2", keys)
	}
	if _, err := cl.List(ctx, "busy/", client.AtRevision(20)); !errors.Is(err, client.ErrCompacted) {
		c.t.Errorf("a list of busy/ at revision 20 returns %v, want ErrCompacted", err)
	}
}
