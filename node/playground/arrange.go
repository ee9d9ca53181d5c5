package playground

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"kv/node"
	"kv/node/storage"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// defaultQuotaBytes is the default of node.Config.QuotaBytes.
const defaultQuotaBytes = 2 << 30

// Arrange replaces the cluster by one whose nodes have the logs of an arrangement. All nodes are followers in the
// highest term of any log, and all messages are held, so that nothing happens until an election timer is made to
// expire. In all other respects it is like Reset.
//
// If CheckArrangement refuses the arrangement, Arrange returns that error and changes nothing.
func (c *Cluster) Arrange(a Arrangement) error {
	if err := c.CheckArrangement(a); err != nil {
		return err
	}
	if err := c.lockStaffing(); err != nil {
		return err
	}
	defer c.staffing.Unlock()
	names := allNames[:len(a.Logs)]
	if err := c.erase(names); err != nil {
		return err
	}
	c.arranged.Store(new(a.clone()))
	var slots []*slot
	for _, name := range names {
		s, err := c.slotFor(name)
		if err != nil {
			return err
		}
		slots = append(slots, s)
	}
	// The hold begins before the nodes start, so that no timer of theirs ever runs.
	if err := c.Break(fault.Fault{Kind: fault.Hold}); err != nil {
		return err
	}
	return c.startArranged(slots, a)
}

// CheckArrangement returns why Arrange would refuse an arrangement: the playground is not Disposable, the logs are past
// the limits, Raft cannot have led to them, or kv cannot build them. Each is a kverr.ErrInvalid. A result of nil does
// not prove that Raft can lead to the logs; see Arrangement.Warning.
func (c *Cluster) CheckArrangement(a Arrangement) error {
	if !c.Disposable() {
		return kverr.ErrInvalid.Withf("this playground keeps its data in %s, so its cluster cannot be replaced: "+
			"start one without -data", c.dir)
	}
	return a.check()
}

// Arranged returns the arrangement with which the present cluster has begun, and false if it is an ordinary cluster.
func (c *Cluster) Arranged() (Arrangement, bool) {
	if a := c.arranged.Load(); a != nil {
		return a.clone(), true
	}
	return Arrangement{}, false
}

// startArranged writes the directories of wiped nodes, and starts the nodes. Each log names the addresses of all nodes,
// so the ports are bound first.
func (c *Cluster) startArranged(slots []*slot, a Arrangement) error {
	var configs []node.Config
	for _, s := range slots {
		cfg, err := c.prepare(s)
		if err != nil {
			for i, prepared := range configs {
				slots[i].abandon(prepared)
			}
			return err
		}
		configs = append(configs, cfg)
	}
	cluster := c.newArrangedCluster(configs, a.highestTerm())
	errs := make([]error, len(slots))
	var starting sync.WaitGroup
	for i, s := range slots {
		starting.Go(func() {
			options := storage.Options{SegmentBytes: configs[i].SegmentBytes}
			err := cluster.writeDir(s.dir, cluster.Members[i], a.Logs[i], options)
			if err == nil {
				s.lock()
				err = c.run(s, configs[i])
				s.unlock()
			}
			if err != nil {
				s.abandon(configs[i])
				errs[i] = fmt.Errorf("arrange the log of %s: %w", s.name, err)
			}
		})
	}
	starting.Wait()
	return errors.Join(errs...)
}

// prepare binds the ports of a wiped node, and returns the configuration of its first run. The node stays Wiped until
// it runs, so that no other call touches its directory.
func (c *Cluster) prepare(s *slot) (node.Config, error) {
	s.lock()
	defer s.unlock()
	s.known = true
	cfg := c.config(s)
	err := c.bindPorts(s, &cfg)
	return cfg, err
}

// abandon undoes prepare.
func (s *slot) abandon(cfg node.Config) {
	_, _ = cfg.KVListener.Close(), cfg.RaftListener.Close() // a start that has failed may have closed them
	_ = s.erase()                                           // the next Reset reports a directory that stays
}

// newArrangedCluster returns a new cluster of prepared nodes, which are in a term.
func (c *Cluster) newArrangedCluster(configs []node.Config, term uint64) arrangedCluster {
	first := configs[0]
	cluster := arrangedCluster{
		ID: fmt.Sprintf("%s%08x", c.idPrefix, rand.Uint32()), Name: first.ClusterName, Term: term, Now: time.Now(),
		Version:    min(cmp.Or(first.MaxClusterVersion, node.ProtocolVersion), node.ProtocolVersion),
		QuotaBytes: cmp.Or(first.QuotaBytes, defaultQuotaBytes),
	}
	for _, cfg := range configs {
		cluster.Members = append(cluster.Members, &kvv1.Member{
			Name: cfg.Name, Incarnation: fmt.Sprintf("%016x", rand.Uint64()), Version: node.Version,
			KvAddress: cfg.KVListener.Addr().String(), RaftAddress: cfg.RaftListener.Addr().String(),
		})
	}
	return cluster
}

// followsPaper reports whether the present cluster has Arrangement.PaperRules.
func (c *Cluster) followsPaper() bool {
	a := c.arranged.Load()
	return a != nil && a.PaperRules
}

// voteDespiteLeader intercepts the calls of a node that follows the paper's rules. A voter of the library refuses its
// vote while it knows a leader, unless that leader has asked for the election. So each request says that it has.
func voteDespiteLeader(
	ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	if r, isVote := req.(*kvv1.RequestVoteRequest); isVote {
		r.LeadershipTransfer = true
	}
	return invoke(ctx, method, req, reply, cc, opts...)
}

// clone returns a copy that shares no memory.
func (a Arrangement) clone() Arrangement {
	a.Logs = slices.Clone(a.Logs)
	for i, log := range a.Logs {
		a.Logs[i] = slices.Clone(log)
	}
	return a
}
