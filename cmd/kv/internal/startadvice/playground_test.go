//go:build slow

package startadvice

import (
	"testing"

	"kv/node"
	"kv/node/nodetest/testsched"
)

func TestRestartedMemberIsNotWarnedOfAPlayground(t *testing.T) {
	testsched.SkipSyncs()
	testsched.Virtual(t, func(t *testing.T) {
		line, network := Line{DataDir: t.TempDir()}, testsched.TCP(t).Network
		firstRun := New(line, "", network)
		n, err := node.Open(node.Config{
			Bootstrap: true, ClusterName: playgroundCluster, DataDir: line.DataDir,
			Network: network, SegmentBytes: testsched.SegmentBytes,
		})
		if err != nil {
			t.Fatal(err)
		}
		id, name := n.Cluster()
		n.Kill()
		if firstRun.NearPlayground(id, name) == "" {
			t.Error("a node that has just become a member is not warned")
		}
		if warning := New(line, "", network).NearPlayground(id, name); warning != "" {
			t.Errorf("a restarted member is told: %s", warning)
		}
	})
}
