package node_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// 0.13.0 was killed just after it had erased the old values of secret/pw, so the log of n7 still has one of them. The
// member must serve none of them, and must finish the cleaning of its files.
func TestReleaseFinishesItsErasure(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := testContext(t), unpack(t, "765e4fa")
		c.addMember("7")
		if len(c.leakingFiles("n7")) == 0 {
			t.Fatal("no stored file has the erased value")
		}
		n, cl := must(c.open("n7", nil)), c.client("n7")
		c.checkErasure(ctx, cl)

		await(ctx, t, "clean files", func() bool {
			status := must(cl.Status(ctx, "n7"))
			return status.ErasedIndex != 0 && status.CleanedIndex == status.ErasedIndex
		})
		c.kill(n)
		if files := c.leakingFiles("n7"); files != nil {
			t.Errorf("n7 says that its files are clean, but the erased value is in %q", files)
		}

		must(c.open("n7", nil))
		cl = c.client("n7")
		c.checkErasure(ctx, cl)
		c.checkArchive(ctx, cl)
	})
}

// leakingFiles returns the files of a stopped member that have the erased value.
func (c *storedCluster) leakingFiles(name string) (files []string) {
	for path, content := range contents(filepath.Join(c.dir, name)) {
		if strings.Contains(content, leaked) {
			files = append(files, path)
		}
	}
	return files
}

// checkErasure checks that secret/pw has the value that the erasure has left, the later one, and no earlier one.
func (c *storedCluster) checkErasure(ctx context.Context, cl *client.Client) {
	c.t.Helper()
	const key = "secret/pw"
	var values []string
	for change, err := range must(cl.History(ctx, key)).All() {
		values = append(values, string(must(change, err).KV.Value))
	}
	if want := []string{"newer", "fresh"}; !slices.Equal(values, want) {
		c.t.Errorf("%s has had the values %q, want %q", key, values, want)
	}
	leakedAt := must(cl.Get(ctx, key)).KV.CreateRevision
	if got, err := cl.Get(ctx, key, client.AtRevision(leakedAt)); !errors.Is(err, client.ErrCompacted) {
		c.t.Errorf("at revision %d, %s is %+v with the error %v, want ErrCompacted", leakedAt, key, got.KV, err)
	}
}
