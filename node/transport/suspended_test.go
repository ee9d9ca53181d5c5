package transport

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

// A member that a recovery has given up must count for no majority, also not on a stream that was open before.
func TestSuspendedMemberMakesAndAnswersNoCall(t *testing.T) {
	t.Parallel()
	calls := append(exchanges(),
		exchange{name: "Confirm", call: func(a *endpoint, id raft.ServerID, to raft.ServerAddress) (any, error) {
			return a.Confirm(a.calls.context(), id, to, 1)
		}},
		exchange{name: "ReadIndex", call: func(a *endpoint, id raft.ServerID, to raft.ServerAddress) (any, error) {
			return a.ReadIndex(a.calls.context(), id, to)
		}})
	for _, e := range calls {
		for _, member := range []raft.ServerID{"n1", "n2"} {
			testsched.Virtual(t, func(t *testing.T) {
				var suspended atomic.Bool
				change := func(s *setup) {
					s.Suspended = func() error {
						if s.LocalID == member && suspended.Load() {
							return kverr.ErrClusterMismatch
						}
						return nil
					}
				}
				n1, n2 := mustOpen(t, "n1", change), mustOpen(t, "n2", change)
				answer(t, n2, func(rpc raft.RPC) (_ any, err error) {
					if rpc.Reader != nil {
						_, err = io.Copy(io.Discard, rpc.Reader)
					}
					return e.response, err
				})
				if _, err := e.call(n1, "n2", n2.LocalAddr()); err != nil {
					t.Fatalf("%s: %v", e.name, err)
				}
				suspended.Store(true)
				if _, err := e.call(n1, "n2", n2.LocalAddr()); !errors.Is(err, kverr.ErrStopping) {
					t.Errorf("%s is suspended, but %s from n1 to n2 returns %v", member, e.name, err)
				}
			})
		}
	}
}
