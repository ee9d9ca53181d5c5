//lint:file-ignore SA1019 This file tests what is deprecated.

package node_test

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"kv/node"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestDeprecatedMethodsAndFields(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	var guarded atomic.Bool
	n := openNode(ctx, t, func(cfg *node.Config) {
		cfg.AdvertiseHost, cfg.Events = "localhost", node.NewEvents("n1")
		cfg.DiskGuard = func(storage.DiskOp) (func(error) error, error) { guarded.Store(true); return nil, nil }
	})
	if !strings.HasPrefix(n.KVAddress(), "localhost:") || !strings.HasPrefix(n.RaftAddress(), "localhost:") || !guarded.Load() {
		t.Errorf("addresses %s and %s, DiskGuard called: %t", n.KVAddress(), n.RaftAddress(), guarded.Load())
	}
	put, err := n.Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v")})
	if h := n.Header(); err != nil || put.GetHeader().GetRevision() != h.GetRevision() || h.GetClusterId() != n.ClusterID() {
		t.Errorf("put: %v, %v; header %v", put, err, h)
	}
	if _, err := n.Get(ctx, &kvv1.GetRequest{}); !errors.Is(err, kverr.ErrEmptyKey) {
		t.Errorf("get without a key: %v", err)
	}
	var keys int
	if err := n.List(ctx, &kvv1.ListRequest{}, func(page *kvv1.ListResponse) error { keys += len(page.GetKvs()); return nil }); err != nil || keys != 1 {
		t.Errorf("list: %d keys, %v", keys, err)
	}
	if err := n.Watch(ctx, &kvv1.WatchRequest{}, func(*kvv1.WatchResponse) error { return io.ErrClosedPipe }); err != io.ErrClosedPipe {
		t.Errorf("a watch whose receiver fails: %v", err)
	}
	if status, err := n.Status(ctx, &kvv1.StatusRequest{}); err != nil || status.GetKeys() != 1 {
		t.Errorf("status: %v, %v", status, err)
	}
}
