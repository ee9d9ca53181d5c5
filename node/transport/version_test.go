package transport

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"kv/node/nodetest/testsched"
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
