package transport

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestWaitingNodeIsNoOldRelease(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		listener := mustListen(t, "127.0.0.1:0")
		waiting := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
			return kverr.ToStatus(kverr.ErrNotKV.Withf("9090 is the Raft port; clients use 8080"))
		}))
		go func() { _ = waiting.Serve(listener) }()
		defer waiting.Stop()

		leader := mustOpen(t, "n1", nil).Transport
		c := call{name: "append", id: "n2", target: raft.ServerAddress(listener.Addr().String()), timeout: limit}
		p, err := leader.peers.get(c.id, c.target)
		if err != nil {
			t.Fatal(err)
		}
		err = leader.checkReceiver(c, p)
		if !errors.Is(err, kverr.ErrNotKV) || p.checked.Load() {
			t.Errorf("got %v, want the node's own refusal; checked: %t", err, p.checked.Load())
		}
	})
}

// A member of 0.10.7 would vote for this node and store its entries, but could not serve its own clients then.
func TestOldMemberGetsNoMessagesUntilItsUpgrade(t *testing.T) {
	t.Parallel()
	for _, e := range exchanges() {
		testsched.Virtual(t, func(t *testing.T) {
			n2 := mustOpen(t, "n2", nil)
			n1 := mustOpen(t, "n1", func(s *setup) {
				s.Address = func(raft.ServerID) raft.ServerAddress { return n2.LocalAddr() }
			})
			answer(t, n2, func(rpc raft.RPC) (_ any, err error) {
				if rpc.Reader != nil {
					_, err = io.Copy(io.Discard, rpc.Reader)
				}
				return e.response, err
			})
			oldMetadata := metadata.Pairs(kvv1.ProtocolKey, "4", keyProcess, string(n2.peers.process))
			oldCall := metadata.NewIncomingContext(t.Context(), oldMetadata)
			mustErrorIs(t, n1.admitVersion(oldCall, "n2"), kverr.ErrVersion)
			_, err := e.call(n1, "n2", n2.LocalAddr())
			mustErrorIs(t, err, kverr.ErrVersion)
			mustContain(t, fmt.Sprint(n1.Unreachable()), "kv 0.10.7 or earlier")

			if _, err := n2.Confirm(t.Context(), "n1", n1.LocalAddr(), 1); err != nil {
				t.Fatal(err)
			}
			if _, err := e.call(n1, "n2", n2.LocalAddr()); err != nil {
				t.Errorf("%s after the upgrade: %v", e.name, err)
			}
		})
	}
}

// Somebody starts the old binary on a copy of n2's directory from before the upgrade.
func TestOldCopyDoesNotCutOffItsOriginal(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n2 := mustOpen(t, "n2", nil)
		n1 := mustOpen(t, "n1", configuration(map[raft.ServerID]raft.ServerAddress{"n2": n2.LocalAddr()}))
		oldCall := metadata.Pairs(kvv1.ProtocolKey, "4", keyProcess, string(newProcess("127.0.0.1:1")))
		mustErrorIs(t, n1.admitVersion(metadata.NewIncomingContext(t.Context(), oldCall), "n2"), kverr.ErrVersion)
		if _, err := (network{n1.Transport}).Link("n2", n2.LocalAddr(), limit); err != nil {
			t.Errorf("the original gets no entries: %v", err)
		}
	})
}
