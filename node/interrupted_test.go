package node_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultdisk"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// procedure is something that the node n2 does to its disk. It ends when n2 runs and has the key "a". It may be
// repeated after a failure. It gives up when ctx ends.
type procedure func(ctx context.Context, cfg node.Config) error

// procedures prepare a site whose cluster is n1 with the key "a".
var procedures = map[string]func(s *site) procedure{
	"bootstrap": func(s *site) procedure {
		isConfirmed := false
		return func(ctx context.Context, cfg node.Config) error {
			cfg.Bootstrap, cfg.Secure = true, s.secured
			return s.runUntilKey(ctx, cfg, func(n *node.Node) (err error) {
				if !isConfirmed && untilReady(ctx, n) == nil {
					_, err = whenLed(ctx, api(s.T, n).Put, &kvv1.PutRequest{Key: []byte("a")})
					isConfirmed = err == nil
				}
				return err
			})
		}
	},
	"join": func(s *site) procedure {
		token := ""
		if s.secured {
			token = must(api(s.T, s.nodes["n1"]).CreateToken(s.ctx, new(kvv1.CreateTokenRequest))).GetToken()
		}
		return func(ctx context.Context, cfg node.Config) error {
			cfg.Token = token
			return s.runUntilKey(ctx, cfg, func(n *node.Node) error {
				return n.Join(ctx, []string{s.nodes["n1"].KVAddress()})
			})
		}
	},
	"restore": func(s *site) procedure {
		run := node.Init{Addresses: []string{"127.0.0.1:8002"}, From: s.fullBackup("n1")}
		return func(ctx context.Context, cfg node.Config) error {
			cfg.Peers, run.Network = run.Addresses, cfg.Network
			return s.runUntilKey(ctx, cfg, func(*node.Node) error {
				if _, err := run.Run(ctx); !errors.Is(err, kverr.ErrAlreadyMember) {
					return err
				}
				return nil
			})
		}
	},
	"installation of a snapshot": func(s *site) procedure {
		s.join("n1", "n2", "n3")
		s.kill("n2")
		s.put("n1", "b")
		s.put("n1", "c")
		time.Sleep(5 * time.Second) // n1 keeps no log for a member that has long been silent
		s.compact("n1")
		return func(ctx context.Context, cfg node.Config) error {
			if err := s.runUntilKey(ctx, cfg, nil); err != nil {
				return err
			}
			if len(must(os.ReadDir(filepath.Join(cfg.DataDir, "snapshots")))) == 0 {
				return errors.New("n2 has installed no snapshot")
			}
			return nil
		}
	},
	"recovery":                 func(s *site) procedure { return s.recoveryWithout("") },
	"recovery without a log":   func(s *site) procedure { return s.recoveryWithout("log") },
	"recovery without a vote":  func(s *site) procedure { return s.recoveryWithout("vote") },
	"recovery without segment": func(s *site) procedure { return s.recoveryWithout("log/0000000000000002.seg") },
}

// recoveryWithout returns the recovery of n2, which has a log of three segments and has lost a part; "" for none.
func (s *site) recoveryWithout(part string) procedure {
	s.join("n1", "n2")
	s.compact("n2")
	for range 3 {
		put(s.ctx, s.T, s.nodes["n1"], "large", string(make([]byte, 40<<10)))
	}
	time.Sleep(time.Second)
	s.kill("n1", "n2")
	s.replacePart("n2", part, nil)
	old, _, _ := storage.Inspect(s.dir("n2"))
	return func(ctx context.Context, cfg node.Config) error {
		if id, _, _ := storage.Inspect(cfg.DataDir); id.Recovering || id.ClusterID == old.ClusterID {
			if part != "" && !id.Recovering && !s.hasLostAPart("n2") {
				s.Errorf("an interrupted recovery has hidden the loss of %s", part)
			}
			r, err := cfg.OpenRecovery(ctx)
			if err != nil {
				return err
			}
			if err := errors.Join(r.Run(), r.Close()); err != nil {
				return err
			}
		}
		return s.runUntilKey(ctx, cfg, nil)
	}
}

// hasLostAPart reports whether a node that is down has the directory of a member, and that directory has lost a part.
func (s *site) hasLostAPart(name string) bool {
	if id, _, _ := storage.Inspect(s.dir(name)); id.ClusterID == "" {
		return false
	}
	dir := must(storage.OpenDir(s.dir(name), nil))
	defer dir.Close()
	stores := must(dir.ReadStores(storage.Options{}))
	defer stores.Close()
	return stores.Lost != nil
}

// runUntilKey starts a node, calls enter unless it is nil, and waits until the node has the key "a".
func (s *site) runUntilKey(ctx context.Context, cfg node.Config, enter func(*node.Node) error) error {
	n, err := node.Open(cfg)
	if err != nil {
		return err
	}
	defer n.Kill()
	if enter != nil {
		if err := enter(n); err != nil {
			return err
		}
	}
	if err := untilReady(ctx, n); err != nil {
		return err
	}
	got, err := whenLed(ctx, api(s.T, n).Get, &kvv1.GetRequest{Key: []byte("a")})
	if err == nil && got.GetKv() == nil {
		return errors.New("the key is lost")
	}
	time.Sleep(2 * time.Second) // the node syncs the file committed
	return err
}

func untilReady(ctx context.Context, n *node.Node) error {
	for n.Ready(ctx) != nil && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
	}
	return ctx.Err()
}

// Each procedure is interrupted at each change to the disk, and then repeated. One run has a power cut. The other has a
// kill, a start on the page cache, and then a power cut. The sample takes every 11th change.
func TestNoFalseRefusal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	stride := testsched.Size[int64](t, 11, 1)
	for name, prepare := range procedures {
		for _, isKill := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, kill %v", name, isKill), func(t *testing.T) {
				t.Parallel()
				kind := siteKind{secured: isKill && name != "restore"}
				for changes, isInterrupted := stride/2, true; isInterrupted && !t.Failed(); changes += stride {
					atSite(t, kind, func(s *site) {
						s.put("n1", "a")
						isInterrupted = s.interrupt(prepare(s), changes, isKill)
					})
				}
			})
		}
	}
}

// interrupt ends a procedure after some changes to the disk, and repeats it. It reports whether the procedure has
// needed more changes than that.
func (s *site) interrupt(run procedure, changes int64, isKill bool) bool {
	disk, wasRefused := faultdisk.New(s.dir("trash")), s.hasLostAPart("n2")
	ctx, end := context.WithCancel(s.ctx)
	defer end()
	var made atomic.Int64
	cfg, power := s.config("n2"), disk.On(nil)
	cfg.DiskHook = storage.DiskHook(power.Hook).Before(func(storage.DiskOp) error {
		if made.Add(1) > changes {
			power.Cut()
			end()
		}
		return nil
	})
	if err := run(ctx, cfg); made.Load() <= changes {
		s.must(err)
		return false
	}
	if isKill {
		power = disk.On(nil)
		cfg.DiskHook = power.Hook
		n, err := node.Open(cfg)
		if power.Cut(); err == nil {
			n.Kill()
		} else if !wasRefused && errors.Is(err, storage.ErrCorrupt) {
			s.Errorf("after %d changes and a kill: %v", changes, err)
		}
	}
	s.must(disk.Lose())
	if err := run(s.ctx, s.config("n2")); err != nil {
		s.Errorf("after %d changes: %v", changes, err)
	}
	return true
}
