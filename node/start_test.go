package node_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	"kv/node/server"
	"kv/node/storage"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A bootstrap writes a term and the first configuration. A crash between the two is simulated by a disk
// that fails at the second write.
func TestCrashDuringBootstrap(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		dir := t.TempDir()
		var voted, cut atomic.Bool
		cfg := node.Config{Name: "n1", DataDir: dir, Bootstrap: true, HeartbeatTimeout: 50 * time.Millisecond, StallTimeout: time.Minute}
		cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
			switch {
			case op.Kind == storage.Write && op.Path == filepath.Join(dir, "vote") && op.Data[16] == 1: // the term
				voted.Store(true)
			case op.Kind == storage.Write && voted.Load():
				cut.Store(true)
				return errors.New("simulated error")
			}
			return nil
		})
		bind(t, &cfg)
		if n, err := node.Open(cfg); err == nil {
			n.Kill()
			t.Fatal("the node opens although its disk has failed")
		}
		if !cut.Load() {
			t.Fatal("the first configuration was written before the term, so the test does not simulate the crash")
		}
		cfg.DiskHook = nil
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		await(ctx, t, "the first leader", func() bool { _, leads := n.Leads(); return leads })
	})
}

// Open returns an error if the disk fails while Raft starts, although hashicorp/raft panics when it cannot
// store its term.
func TestDiskFailsAtStart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		cfg := node.Config{Name: "n1", DataDir: t.TempDir(), Bootstrap: true, HeartbeatTimeout: 50 * time.Millisecond, StallTimeout: time.Minute}
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		await(ctx, t, "the first leader", func() bool { _, leads := n.Leads(); return leads })
		n.Kill()
		var votes atomic.Int32
		cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
			if op.Kind == storage.Write && strings.HasPrefix(op.Path, filepath.Join(cfg.DataDir, "vote")) && votes.Add(1) > 1 {
				return errors.New("simulated error") // the first write is that of the store itself
			}
			return nil
		})
		bind(t, &cfg)
		if n, err = node.Open(cfg); err == nil {
			n.Kill()
			t.Fatal("the node opens although it cannot store its term")
		}
		if votes.Load() < 2 || !strings.Contains(err.Error(), "start raft") {
			t.Errorf("after %d writes of the vote: %v", votes.Load(), err)
		}
	})
}

// The ports are open before Raft runs. Calls fail with a temporary error until then.
func TestCallsBeforeRaftRuns(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var asked sync.Once
		early := make(chan error, 1)
		cfg := node.Config{Name: "n1", DataDir: t.TempDir(), Bootstrap: true, HeartbeatTimeout: 50 * time.Millisecond, StallTimeout: time.Minute}
		bind(t, &cfg)
		address := cfg.RaftListener.Addr().String()
		ask := func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
			defer cancel()
			row := &kvv1.Member{Name: "n2", Incarnation: "x", RaftAddress: "127.0.0.1:1", KvAddress: "127.0.0.1:2"}
			_, err := transport.Join(ctx, address, &kvv1.JoinRequest{Member: row}, testsched.DialOption(t))
			return err
		}
		cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
			if op.Kind != storage.Sync {
				return nil
			}
			// Raft cannot run before this sync has ended. An error other than a timeout comes from the open
			// port.
			if err := ask(); !errors.Is(err, kverr.ErrTimeout) && !errors.Is(err, kverr.ErrLostConnection) {
				asked.Do(func() { early <- err })
			}
			return nil
		})
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		select {
		case err := <-early:
			if !errors.Is(err, kverr.ErrNoLeader) {
				t.Errorf("a join before Raft runs: %v, want ErrNoLeader", err)
			}
		case <-time.After(20 * time.Second):
			t.Fatal("nothing was synced after the port was open, so the test has called too late")
		}
	})
}

// Kill ends a join that cannot succeed. A join after it fails.
func TestStopDuringJoin(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		closed, err := testsched.TCP(t).Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		closed.Close()
		cfg := node.Config{Name: "n1", DataDir: t.TempDir()}
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		joined := make(chan error, 2)
		go func() { joined <- n.Join(context.Background(), []string{closed.Addr().String()}) }()
		n.Kill()
		go func() { joined <- n.Join(context.Background(), []string{closed.Addr().String()}) }()
		for range 2 {
			select {
			case err := <-joined:
				if err == nil {
					t.Error("the join of a stopped node succeeds")
				}
			case <-time.After(20 * time.Second):
				t.Fatal("the join continues after the kill")
			}
		}
	})
}

// Open refuses limits above those of the state machine, which would refuse the larger values later.
func TestLimitsAboveStoreLimits(t *testing.T) {
	t.Parallel()
	for flag, limits := range map[string]server.Limits{
		"-max-key-bytes":   {MaxKeyBytes: fsm.MaxItemBytes + 1},
		"-max-value-bytes": {MaxValueBytes: fsm.MaxItemBytes + 1},
		"transaction":      {MaxTxnBytes: fsm.MaxItemBytes + 1},
	} {
		cfg := node.Config{DataDir: t.TempDir(), Bootstrap: true, Limits: limits}
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err == nil {
			n.Kill()
		} else {
			cfg.KVListener.Close()
			cfg.RaftListener.Close()
		}
		if err == nil || !strings.Contains(err.Error(), flag) || !strings.Contains(err.Error(), "16777216") {
			t.Errorf("%v, want that %s is too large", err, flag)
		}
	}
}

// Open refuses an address that does not fit into the vote record. The node could never vote for itself.
func TestLongAddress(t *testing.T) {
	t.Parallel()
	cfg := node.Config{DataDir: t.TempDir(), Bootstrap: true, Advertise: strings.Repeat("a", 500)}
	bind(t, &cfg)
	n, err := node.Open(cfg)
	if err == nil {
		n.Kill()
		t.Fatal("the node starts")
	}
	cfg.KVListener.Close()
	cfg.RaftListener.Close()
	if !strings.Contains(err.Error(), "-advertise") || !strings.Contains(err.Error(), "253") {
		t.Error(err)
	}
}
