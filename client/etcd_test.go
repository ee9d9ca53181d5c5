package client_test

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
)

// The write is the clone's first request. The clone has a password, so it also repeats calls that need a new token.
func TestCloneWithAnotherUserRepeatsNoWriteOnEtcd(t *testing.T) {
	t.Parallel()
	worldtest.OnEtcdAPI(t, func(t *testing.T, w *worldtest.World) {
		c := w.DialWithAnswers(func(req any) error {
			if _, writes := req.(*pb.TxnRequest); writes {
				return rpctypes.ErrGRPCTimeout
			}
			return nil
		})
		clone := c.Clone(client.WithEtcd("alice", "secret"))
		defer clone.Close()
		if !clone.IsEtcd(t.Context()) {
			t.Error("the clone does not know that its cluster is etcd")
		}
		_, err := clone.Put(t.Context(), "k", nil)
		writes := must.Get(w.Other.Get(t.Context(), "k")).KV.Version
		if writes != 1 || client.OutcomeOf(err) != client.Unknown {
			t.Errorf("the put was executed %d times, and returned %v; want once, and an unknown outcome", writes, err)
		}
	})
}
