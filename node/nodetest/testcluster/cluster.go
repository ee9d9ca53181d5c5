// Package testcluster starts secured clusters for kv's own tests, with their users and certificates.
//
//	testsched.Virtual(t, func(t *testing.T) {
//		c := testcluster.Start(t, 3)
//		alice := c.AddUser("alice", client.Grants{Read: []string{"app/"}}).Dial()
//		c.Admin().Put(t.Context(), "app/color", []byte("blue"))
//		c.Nodes[0].Kill()
//		alice.Get(t.Context(), "app/color")
//	})
//
// The nodes run in the process of the test. Inside testsched.Virtual, they use its time and its network, and otherwise
// real time and free ports on loopback. A step that fails ends the test. Nodes and clients stop when the test ends.
//
// Start and StartPeers are the two ways in which an operator creates a cluster. A test that needs other steps builds
// them from the same parts: StartNode, Open, WriteSecret and Login.
package testcluster

import (
	"fmt"
	"testing"

	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
)

// Cluster has the nodes n1, n2, and so on.
type Cluster struct {
	Nodes []*Node
	// Addresses are the client addresses that Dial and Init use. At first they are those of all nodes.
	Addresses []string

	t      testing.TB
	secret string // the file of -secret; "" for none
}

// Start starts a secured cluster as -bootstrap and -join do, and returns when all nodes that join are voters. n1
// bootstraps, and so is the first leader. tune may change the configuration of each node.
func Start(t testing.TB, nodes int, tune ...func(*node.Config)) *Cluster {
	t.Helper()
	first := StartNode(t, nameOf(0), "", tune...)
	c := &Cluster{t: t, Nodes: []*Node{first}, Addresses: []string{first.KVAddress()}}
	for i := 1; i < nodes; i++ {
		n := StartNode(t, nameOf(i), c.Token(""), tune...)
		must.NoError(t, n.Join(t.Context(), []string{first.KVAddress()}))
		must.NoError(t, n.AwaitVoter(t.Context()))
		c.Nodes, c.Addresses = append(c.Nodes, n), append(c.Addresses, n.KVAddress())
	}
	return c
}

// StartPeers starts empty nodes with -peers, which wait for Init. secret is a file from WriteSecret, or "" for an open
// cluster. tune may change the configuration of each node.
func StartPeers(t testing.TB, nodes int, secret string, tune ...func(*node.Config)) *Cluster {
	t.Helper()
	c := &Cluster{t: t, secret: secret}
	configs := make([]node.Config, nodes)
	for i := range configs {
		kv, raft := listen(t, freePort), listen(t, freePort)
		configs[i] = node.Config{Name: nameOf(i), SecretFile: secret, KVListener: kv, RaftListener: raft}
		c.Addresses = append(c.Addresses, kv.Addr().String())
	}
	for _, cfg := range configs {
		cfg.Peers = c.Addresses
		c.Nodes = append(c.Nodes, Open(t, tuned(t, cfg, tune)))
	}
	return c
}

// Init returns `kv init` for the nodes of StartPeers. Its method Run creates the cluster.
func (c *Cluster) Init() node.Init {
	return node.Init{Addresses: c.Addresses, SecretFile: c.secret, Network: testsched.TCP(c.t).Network}
}

func nameOf(index int) string { return fmt.Sprint("n", index+1) }
