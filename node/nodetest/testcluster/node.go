package testcluster

import (
	"net"
	"testing"

	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
)

const freePort = "127.0.0.1:0"

// Node is a node that can be restarted.
type Node struct {
	*node.Node
	// Config is the configuration of the last start. A change takes effect at Restart.
	Config node.Config

	t testing.TB
}

// StartNode starts one secured node. Without a token, it bootstraps a cluster. With a token, it waits for Join.
func StartNode(t testing.TB, name, token string, tune ...func(*node.Config)) *Node {
	t.Helper()
	return Open(t, tuned(t, node.Config{Name: name, Secure: true, Bootstrap: token == "", Token: token}, tune))
}

// Open is node.Open for a test. Unless cfg sets them, the node gets an empty directory, the network of the test, and
// free ports.
func Open(t testing.TB, cfg node.Config) *Node {
	t.Helper()
	if cfg.Network == nil {
		cfg.Network = testsched.TCP(t).Network
	}
	if cfg.DataDir == "" {
		cfg.DataDir = t.TempDir()
	}
	if cfg.KVPort == 0 && cfg.KVListener == nil {
		cfg.KVListener, cfg.RaftListener = listen(t, freePort), listen(t, freePort)
	}
	n := &Node{Config: cfg, t: t}
	n.open()
	return n
}

// Restart kills the node if it runs, and starts it again at the same addresses.
func (n *Node) Restart() {
	n.t.Helper()
	n.Kill()
	if cfg := &n.Config; cfg.KVListener != nil {
		cfg.KVListener = listen(n.t, cfg.KVListener.Addr().String())
		cfg.RaftListener = listen(n.t, cfg.RaftListener.Addr().String())
	}
	n.open()
}

func (n *Node) open() {
	n.t.Helper()
	opened, err := node.Open(n.Config)
	must.NoError(n.t, err)
	n.t.Cleanup(opened.Kill)
	n.Node = opened
}

// tuned returns cfg with the network of the test and small log files, and then with the changes of each tune that is
// not nil.
func tuned(t testing.TB, cfg node.Config, tune []func(*node.Config)) node.Config {
	cfg.Network, cfg.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes
	for _, change := range tune {
		if change != nil {
			change(&cfg)
		}
	}
	return cfg
}

func listen(t testing.TB, address string) net.Listener {
	return must.Get(testsched.TCP(t).Listen(address))
}
