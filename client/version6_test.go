package client_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

func TestOnlyFlatTransactionsOfVersion6MayBeLarge(t *testing.T) {
	t.Parallel()
	repeated := func(n int, op func(key string) client.Op) (ops []client.Op) {
		for i := range n {
			ops = append(ops, op(fmt.Sprintf("k%05d", i)))
		}
		return ops
	}
	puts := func(n int) []client.Op {
		return repeated(n, func(key string) client.Op { return client.OpPut(key, nil) })
	}
	ranges := func(n int) []client.Op {
		return repeated(n, func(key string) client.Op { return client.OpDeleteRange(client.Prefix("r" + key)) })
	}
	version5 := func(c *node.Config) { c.MaxClusterVersion = 5 }
	limit200 := func(c *node.Config) { c.Limits.MaxTxnOps = 200 }
	for name, c := range map[string]struct {
		tune    func(*node.Config)
		etcd    bool
		ops     []client.Op
		refused bool
	}{
		"10,000 puts":               {ops: puts(10_000)},
		"10,001 puts":               {ops: puts(10_001), refused: true},
		"128 ranges":                {ops: append(puts(500), ranges(128)...)},
		"129 ranges":                {ops: ranges(129), refused: true},
		"nested":                    {ops: append(puts(128), client.OpTxn(client.Txn{})), refused: true},
		"etcd's API":                {etcd: true, ops: puts(129), refused: true},
		"version 5":                 {tune: version5, ops: puts(129), refused: true},
		"at a limit that is set":    {tune: limit200, ops: ranges(200)},
		"above a limit that is set": {tune: limit200, ops: puts(201), refused: true},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			_, err := worldtest.New(t, 1, c.tune, c.etcd).Dial().Txn(t.Context(), client.Txn{Then: c.ops})
			if errors.Is(err, client.ErrTooManyOps) != c.refused || (err != nil && !c.refused) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// A program in another language calls Revert itself, without the help of this client.
func TestRevertCallMakesNoExpiringKeyPermanent(t *testing.T) {
	t.Parallel()
	for _, version := range []uint32{5, 6} {
		testsched.Virtual(t, func(t *testing.T) {
			ctx := t.Context()
			w := worldtest.New(t, 1, func(c *node.Config) { c.MaxClusterVersion = version }, false)
			good := must.Get(w.Other.Put(ctx, "k", []byte("good"), client.WithTTL(time.Hour)))
			must.Get(w.Other.Put(ctx, "k", []byte("bad")))
			conn := must.Get(grpc.NewClient("passthrough:///"+w.Addresses()[0],
				grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t)))
			defer conn.Close()
			_, err := kvv1.NewKVClient(conn).Revert(ctx, &kvv1.RevertRequest{Key: []byte("k"), Revision: good.Revision})
			now := must.Get(w.Other.Get(ctx, "k")).KV
			isBack := string(now.Value) == "good"
			if isBack != (version == 6) || isBack != (err == nil) || isBack != (now.Lease != 0) {
				t.Errorf("at version %d, the key is %+v, and the error is %v", version, now, err)
			}
		})
	}
}
