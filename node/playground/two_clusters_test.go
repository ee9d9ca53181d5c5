package playground

import (
	"errors"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

// The addresses of a client may belong to two clusters, for example if a member lost its disk and was
// bootstrapped again. The client reports that and uses neither.
func TestClientOfTwoClusters(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		mine, other := newCluster(t, 1, nil), newCluster(t, 1, nil)
		cl, err := client.Dial([]string{kvAddress(mine, "n1"), kvAddress(other, "n1")}, client.WithDialOptions(testsched.DialOption(t)))
		must(t, err)
		defer cl.Close()
		put := func(what string) {
			t.Helper()
			if _, err := cl.Put(testContext(t), "k", []byte("mine")); !errors.Is(err, kverr.ErrClusterMismatch) {
				t.Errorf("%s: %v, want ErrClusterMismatch", what, err)
			}
		}
		put("with both clusters")
		must(t, mine.Kill(testContext(t), "n1"))
		put("with the other cluster alone")
		second, err := client.Dial([]string{kvAddress(other, "n1")}, client.WithDialOptions(testsched.DialOption(t)))
		must(t, err)
		defer second.Close()
		if got, err := second.Get(testContext(t), "k"); err != nil || got.KV != nil {
			t.Errorf("the other cluster has k = %v, %v", got.KV, err)
		}
	})
}
