//go:build slow

package startadvice

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/node"
	"kv/node/nodetest/testsched"
)

func TestOtherKVFindsEachKindOfNode(t *testing.T) {
	testsched.SkipSyncs()
	for name, c := range map[string]struct {
		cfg  node.Config
		want string
	}{
		"a member":            {node.Config{Bootstrap: true, KVPort: 8081, RaftPort: 7001}, "localhost:8081"},
		"a waiting node":      {node.Config{KVPort: 8083, RaftPort: 7001}, "localhost:8083"},
		"a secured member":    {node.Config{Bootstrap: true, Secure: true, RaftPort: 7001}, "localhost:8080"},
		"a Raft port":         {node.Config{Bootstrap: true, KVPort: 7000}, "localhost:9090"},
		"a secured Raft port": {node.Config{Bootstrap: true, Secure: true, KVPort: 7000}, "localhost:9090"},
		"other ports":         {node.Config{Bootstrap: true, KVPort: 7000, RaftPort: 7001}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				cfg := c.cfg
				cfg.DataDir, cfg.Network = t.TempDir(), testsched.TCP(t).Network
				cfg.SegmentBytes = testsched.SegmentBytes
				n, err := node.Open(cfg)
				if err != nil {
					t.Fatal(err)
				}
				defer n.Stop(t.Context())
				if got := OtherKV(cfg.Network); got != c.want {
					t.Errorf("found kv at %q, want %q", got, c.want)
				}
				forClients := c.want
				if c.want == "localhost:9090" {
					forClients = ""
				}
				if got := OtherKVForClients(cfg.Network); got != forClients {
					t.Errorf("found a client port at %q, want %q", got, forClients)
				}
			})
		})
	}
}

func TestOtherKVIgnoresOtherPrograms(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		listen := func(port string) net.Listener {
			l, err := testsched.TCP(t).Listen("127.0.0.1:" + port)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			return l
		}
		listen("8080") // these two stay silent
		listen("8081")
		go http.Serve(listen("9090"), http.NotFoundHandler())
		withTLS := &httptest.Server{Listener: listen("9091"), Config: new(http.Server)}
		withTLS.StartTLS()
		defer withTLS.Close()
		withGRPC := grpc.NewServer()
		go withGRPC.Serve(listen("9092"))
		defer withGRPC.Stop()

		began := time.Now()
		if got := OtherKV(testsched.TCP(t).Network); got != "" {
			t.Errorf("the program at %s is taken for kv", got)
		}
		if waited := time.Since(began); waited >= time.Second {
			t.Errorf("silent programs delay a playground by %v of virtual time", waited)
		}
	})
}
