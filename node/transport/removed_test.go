package transport

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// A removal that is not committed can be undone by the next leader. The member is then reached again.
func TestRemovalIsUndone(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		b := mustOpen(t, "n2", nil)
		address := b.LocalAddr()
		var removed atomic.Bool
		a := mustOpen(t, "n1", func(c *setup) {
			c.Address = func(raft.ServerID) raft.ServerAddress {
				if removed.Load() {
					return ""
				}
				return address
			}
		})
		waitFor(t, confirms(a, "n2", address))
		removed.Store(true)
		b.Close()
		mustOpen(t, "n2", func(c *setup) {
			_ = c.Listener.Close()
			c.Listener, c.Advertise = mustListen(t, string(address)), string(address)
		})
		for range 10 {
			time.Sleep(time.Second)
			if confirms(a, "n2", address)() == "" {
				t.Fatal("a removed member is called")
			}
		}
		if _, err := a.Removed(t.Context(), "n2", address, new(kvv1.RemovedRequest)); err != nil {
			t.Fatalf("the notice of the removal: %v", err)
		}
		removed.Store(false)
		time.Sleep(time.Second)
		if failure := confirms(a, "n2", address)(); failure != "" {
			t.Fatal(failure)
		}
	})
}

func TestCloseEndsNoticeOfRemoval(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		a, silent := mustOpen(t, "n1", nil), mustListen(t, "127.0.0.1:0")
		tidy(t, silent)
		ended := make(chan error, 1)
		go func() {
			_, err := a.Removed(t.Context(), "n2", raft.ServerAddress(silent.Addr().String()), new(kvv1.RemovedRequest))
			ended <- err
		}()
		time.Sleep(time.Second)
		a.Close()
		if !receiveWithin(time.Second, ended) {
			t.Error("the call outlasts the transport")
		}
	})
}
