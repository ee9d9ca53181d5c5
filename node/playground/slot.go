package playground

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/grpc"

	"kv/internal/wait"
	"kv/node"
	"kv/node/members/safeguard"
	"kv/node/playground/faultdisk"
	"kv/node/playground/pause"
	"kv/node/storage"
	"kv/proto/fault"
	"kv/proto/kverr"
)

// ClusterName is the name of the cluster of every playground.
const ClusterName = "playground"

// State is the state of a node.
type State string

// The states of a node.
const (
	Running State = "running"
	Paused  State = "paused"
	Stopped State = "stopped" // it was shut down cleanly
	Killed  State = "killed"
	Failed  State = "failed"  // it stopped by itself, because of an error
	Removed State = "removed" // from the cluster
	Wiped   State = "wiped"   // it has no data
	Joining State = "joining"
	// Starting is a node that Start is opening. With a slow disk, that takes long.
	Starting State = "starting"
	// Diverged is a node that has stopped to protect its data, because its committed log differs from that of another
	// node. Only a lie or a bug leads to that. The node does not start again.
	Diverged State = "diverged"
)

// unlockTimeout is how long a start waits for the previous run to unlock the data directory. It may have to
// wait for a hanging disk.
const unlockTimeout = 3 * time.Second

// slot has what belongs to a node over all its runs.
type slot struct {
	name  string
	dir   string
	disk  *faultdisk.Disk
	clock clock
	// faults are those of the disk and the clock, and lies.
	faultsMu sync.Mutex
	faults   []fault.Fault // guarded by faultsMu

	// acting is held during an action on the node, and is locked before mu. An action unlocks mu while it waits for the
	// node, so that the page and the prompt can still read the state.
	acting wait.Mutex

	mu   wait.Mutex
	node *node.Node // guarded by mu; nil before the first start
	// state is the result of the last action on the node; see is.
	state   State
	process *pause.Process   // guarded by mu; of the node's run
	power   *faultdisk.Power // guarded by mu; of the node's run

	kvAddr, raftAddr string         // guarded by mu
	reserved         []*reservation // guarded by mu; its ports
	known            bool           // guarded by mu; the node was a member before
}

// trash returns the directory where the disks keep what a power cut restores.
func (c *Cluster) trash() string { return filepath.Join(c.dir, ".unsynced") }

func (c *Cluster) newSlot(name string) *slot {
	trash := filepath.Join(c.trash(), name)
	_ = os.RemoveAll(trash) // left by a process that was killed
	return &slot{name: name, dir: filepath.Join(c.dir, name), disk: faultdisk.New(trash), state: Wiped}
}

// lock begins an action on the node.
func (s *slot) lock() {
	s.acting.Lock()
	s.mu.Lock()
}

func (s *slot) unlock() {
	s.mu.Unlock()
	s.acting.Unlock()
}

// await lets others read the state while a part of an action runs. The slot is locked.
func (s *slot) await(part func()) {
	s.mu.Unlock()
	defer s.mu.Lock()
	part()
}

// is returns the state of the node: Failed, Removed or Diverged, with the reason, if it stopped by itself, or else
// the result of the last action. s.mu is held.
func (s *slot) is() (state State, why error) {
	if s.state != Running && s.state != Paused {
		return s.state, nil
	}
	err := s.node.Err()
	switch {
	case err == nil:
		return s.state, nil
	case errors.Is(err, kverr.ErrRemoved):
		return Removed, s.removedError()
	case safeguard.IsDiverged(err):
		return Diverged, err
	}
	return Failed, err
}

// removedError replaces the error of a removed node, whose advice is for a real cluster.
func (s *slot) removedError() error {
	return kverr.ErrRemoved.Withf("%v", &StateError{Node: s.name, State: Removed})
}

// running returns the node unless it was paused or stopped. It may have failed.
func (s *slot) running() *node.Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != Running {
		return nil
	}
	return s.node
}

// alive returns the node if it runs and has not failed.
func (s *slot) alive() *node.Node {
	if n := s.running(); n != nil && n.Err() == nil {
		return n
	}
	return nil
}

// open starts a node for the first time in this process.
func (c *Cluster) open(s *slot, bootstrap bool) (err error) {
	cfg := c.config(s)
	cfg.Bootstrap = bootstrap
	if storage.HasIdentity(s.dir) {
		return c.run(s, cfg)
	}
	// A new node: bind the ports here, so that others can be chosen.
	if err := c.bindPorts(s, &cfg); err != nil {
		return err
	}
	err = c.run(s, cfg)
	if err != nil {
		_, _ = cfg.KVListener.Close(), cfg.RaftListener.Close() // the node may have closed them already
	}
	return err
}

// config returns the configuration of the next run of a node.
func (c *Cluster) config(s *slot) node.Config {
	s.process = pause.New()
	s.power = s.disk.On(s.process.Await)
	cfg := node.Config{
		Name:         s.name,
		DataDir:      s.dir,
		ClusterName:  ClusterName,
		SegmentBytes: 4 << 20,
		DialOptions:  c.dialOptions(s),
		Clock:        c.net.Clock(),
		Events:       c.records.of(s.name, &c.witness),
		DiskHook:     s.power.Hook,
		DiskClock:    s.process.Uptime,
		WrapListener: s.process.Listener,
		Now:          s.clock.Now,

		ClusterIDPrefix:       c.idPrefix,
		AnyPassword:           true,
		PlainElections:        c.followsPaper(),
		FailInterruptedWrites: c.cfg.LikeEtcd,
	}
	if c.cfg.Logger != nil {
		cfg.Logger = c.cfg.Logger(s.name)
	}
	if c.cfg.Tune != nil {
		c.cfg.Tune(&cfg)
	}
	// A timeout that is given is never shortened, so the timers of the page and of the lessons run to their end.
	// Those need the playground's clock. A node from which Tune has taken the clock keeps the timers of `kv node`.
	if cfg.Clock != nil {
		cfg.HeartbeatTimeout = cmp.Or(cfg.HeartbeatTimeout, time.Second)
	}
	c.heartbeat.Store(int64(cmp.Or(cfg.HeartbeatTimeout, time.Second)))
	return cfg
}

// dialOptions returns the options for the calls of a node to others. A lie comes first, so that the network shows it.
func (c *Cluster) dialOptions(s *slot) []grpc.DialOption {
	options := append([]grpc.DialOption{grpc.WithChainUnaryInterceptor(s.lieAboutLog)}, c.net.DialOptions(s.name)...)
	if c.followsPaper() {
		options = append(options, grpc.WithChainUnaryInterceptor(voteDespiteLeader))
	}
	return append(options, grpc.WithContextDialer(s.process.Dial))
}

// run starts a node. The slot is locked.
func (c *Cluster) run(s *slot, cfg node.Config) error {
	cfg.Network = c.net.Firewall(s.name, cfg.Network)
	s.process.TCP.Network = cfg.Network
	var n *node.Node
	var err error
	s.await(func() {
		for end := time.Now().Add(unlockTimeout); ; time.Sleep(10 * time.Millisecond) {
			n, err = node.Open(cfg) // the previous run may still have the data directory locked
			if !errors.Is(err, storage.ErrLocked) || s.node == nil || time.Now().After(end) {
				return
			}
		}
	})
	if err != nil {
		s.process.Cut()
		s.power.Cut()
		return fmt.Errorf("start %s: %w", s.name, err)
	}
	s.node, s.state = n, Running
	c.witness.addRun(s.name, n)
	s.kvAddr, s.raftAddr = n.KVAddress(), n.RaftAddress()
	c.ports.Store(s.raftAddr, s.name)
	return nil
}

// release ends what a hanging disk or a pause has kept running of a stopped node.
func (s *slot) release() {
	s.process.Cut()
	s.power.Cut()
	s.node.Kill()
}

// close stops the node for Cluster.Close.
func (s *slot) close() {
	s.lock()
	defer s.unlock()
	defer s.freePorts()
	if s.node == nil {
		return
	}
	if state, _ := s.is(); state != Running || s.broken() {
		s.process.Cut()
		s.power.Cut()
	}
	s.node.Kill()
	s.state = Killed
}
