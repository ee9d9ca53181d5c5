package transport

import (
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/testsched"
)

// Each function of a Config without a Replicator is optional, also beside a log.
func TestLogWithoutAddress(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		a, b := mustOpen(t, "n1", func(c *Config) { c.Log = raft.NewInmemStore() }), mustOpen(t, "n2", nil)
		received := make(chan int, 1)
		answer(t, b, func(rpc raft.RPC) (any, error) {
			received <- len(rpc.Command.(*raft.AppendEntriesRequest).Entries)
			return &raft.AppendEntriesResponse{Term: 10, Success: true}, nil
		})
		if err := a.AppendEntries("n2", b.LocalAddr(), appendRequest(), new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		if n := <-received; n != 1 {
			t.Errorf("%d entries arrived", n)
		}
	})
}
