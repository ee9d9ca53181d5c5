package node_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground/memnet"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// A join may take longer than its timeout while the snapshot keeps arriving.
func TestJoinOutlastsItsTimeout(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const timeout, values, valueBytes = 10 * time.Second, 22, 256 << 10
		ctx := testContext(t)
		first := openNode(ctx, t, func(cfg *node.Config) { cfg.HeartbeatTimeout = time.Second })
		for i := range values {
			put(ctx, t, first, fmt.Sprint(i), strings.Repeat("v", valueBytes))
		}
		if _, err := api(t, first).Snapshot(ctx, &kvv1.SnapshotRequest{KeepEntries: 1}); err != nil {
			t.Fatal(err)
		}
		cfg := node.Config{Name: "n2", DataDir: t.TempDir(), JoinTimeout: timeout, StallTimeout: time.Minute}
		cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
			if strings.Contains(op.Path, "snapshots") {
				time.Sleep(time.Second / 2 * time.Duration(len(op.Data)) / valueBytes)
			}
			return nil
		})
		bind(t, &cfg)
		second, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer second.Kill()
		began := time.Now()
		if err := second.Join(ctx, []string{first.KVAddress()}); err != nil || time.Since(began) < timeout {
			t.Errorf("the join ends after %s: %v", time.Since(began), err)
		}
	})
}

// sharedName is a host on which the name "all" stands for the hosts of namedHost, with the joining node first.
type sharedName struct{ namedHost }

func (h sharedName) LookupHost(ctx context.Context, name string) ([]string, error) {
	if name == "all" {
		return []string{"10.0.0.2", "10.0.0.3", "10.0.0.1"}, nil
	}
	return h.namedHost.LookupHost(ctx, name)
}

func TestJoinByANameOfAllMembers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		network := memnet.New()
		open := func(n int) *node.Node {
			ip := fmt.Sprint("10.0.0.", n)
			opened, err := node.Open(node.Config{
				Name: fmt.Sprint("n", n), DataDir: t.TempDir(), Host: ip, Bootstrap: n == 1, AllowAnyone: true,
				Network: sharedName{namedHost{network.Host(netip.MustParseAddr(ip))}},
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(opened.Kill)
			return opened
		}
		open(1)
		if err := open(2).Join(testContext(t), []string{"all:8080"}); err != nil {
			t.Fatal(err)
		}
	})
}
