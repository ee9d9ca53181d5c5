// Package playground runs a whole cluster in one process: real nodes with real ports and files, and
// faults of their network, disks and clocks. `kv playground`, the integration tests and the examples use
// it.
package playground

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"kv/internal/safefile"
	"kv/internal/wait"
	"kv/node"
	"kv/node/playground/faultnet"
	"kv/node/storage"
	"kv/proto/kverr"
)

// Ports of the first node; the others count up from them.
const (
	FirstKVPort   = node.DefaultKVPort
	FirstRaftPort = node.DefaultRaftPort
)

// MaxNodes is the maximum number of nodes.
const MaxNodes = 9

// Config configures a Cluster. The zero value is three nodes in a temporary directory.
type Config struct {
	// Nodes is the number of nodes, 1 to MaxNodes. Default: those in Dir, or 3 if it has none.
	Nodes int
	// Dir has the data of the nodes, and may be that of an earlier playground. Default: a temporary
	// directory, which Close removes.
	Dir string
	// Disposable says that the caller deletes Dir afterwards, so that lies and Reset may destroy the data.
	Disposable bool
	// FreePorts chooses any free ports instead of those from FirstKVPort and FirstRaftPort on.
	FreePorts bool
	// Logger returns the logger of a node. By default the nodes do not log.
	Logger func(name string) *slog.Logger
	// Seed of the random faults: which messages are lost, and how long each is delayed.
	Seed uint64
	// LikeEtcd makes the writes of etcd's clients fail that meet a change of the leader; see
	// node.Config.FailInterruptedWrites.
	LikeEtcd bool
	// Tune changes a node's configuration before each start.
	Tune func(*node.Config)
}

// Cluster is a running playground. Its methods are safe for concurrent use.
type Cluster struct {
	cfg       Config
	dir       string
	temporary *safefile.Temp // of dir; nil if the caller has named the directory
	idPrefix  string         // begins the ID of each cluster of this playground; see Reset
	net       *faultnet.Network
	// ports are the names of the nodes by the addresses of their Raft ports.
	ports   sync.Map
	records records
	witness witness

	// staffing is held while nodes are created or deleted: by Reset, Arrange and Close, and for a moment by Add.
	staffing   wait.Mutex
	closing    context.Context // ends when Close begins
	beginClose context.CancelFunc
	arranged   atomic.Pointer[Arrangement] // nil for an ordinary cluster

	mu      sync.Mutex
	nodes   map[string]*slot // guarded by mu
	retired map[string]*slot // guarded by mu; wiped nodes that Reset had no use for, with their ports
}

// Open starts the nodes and returns once all of them are voters, or with an error when ctx ends. In an
// existing directory, nodes that were removed from the cluster have the state Removed.
func Open(ctx context.Context, cfg Config) (_ *Cluster, err error) {
	c := &Cluster{cfg: cfg, dir: cfg.Dir, nodes: make(map[string]*slot), retired: make(map[string]*slot)}
	c.closing, c.beginClose = context.WithCancel(context.Background())
	c.witness.record = c.records.addDamage
	c.idPrefix = fmt.Sprintf("%08x", rand.Uint32())
	c.net = faultnet.New(faultnet.Config{Seed: cfg.Seed, Names: c.Names, NameAt: c.nameAt})
	if c.dir == "" {
		c.temporary, err = safefile.TempDir("kv-playground-")
		if err != nil {
			return nil, fmt.Errorf("create the directory of the playground: %w", err)
		}
		c.dir = c.temporary.Path
	} else if err := c.checkUnused(); err != nil {
		c.net.Close()
		return nil, err
	}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	names, founder, err := c.names()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		s := c.newSlot(name)
		s.known = true
		c.nodes[name] = s
		err := c.open(s, name == founder)
		if errors.Is(err, kverr.ErrRemoved) {
			s.state = Removed
		} else if err != nil {
			return nil, err
		}
	}
	err = c.assemble(ctx)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) && !c.Temporary() && c.Leader() == "" {
		err = kverr.From(err).Withf("the nodes in %s elect no leader", c.dir).
			WithAdvice("If most of them were wiped, no election can ever succeed: use a new directory.")
	}
	return c, err
}

// checkUnused returns an error if another playground runs in Dir. Its trash must not be taken for a leftover.
func (c *Cluster) checkUnused() error {
	for _, name := range allNames {
		dir := filepath.Join(c.dir, name)
		if !storage.HasIdentity(dir) {
			continue
		}
		d, err := storage.OpenDir(dir, nil)
		if errors.Is(err, storage.ErrLocked) {
			return fmt.Errorf("start %s: %w", name, err)
		}
		if err == nil { // the start of the node reports other errors
			d.Close()
		}
	}
	return nil
}

// names returns the names of the nodes in Dir, or of new ones, and which of them bootstraps the cluster, ""
// if it exists.
func (c *Cluster) names() (names []string, founder string, err error) {
	count, founded := c.cfg.Nodes, false
	for _, name := range allNames {
		dir := filepath.Join(c.dir, name)
		if !storage.HasIdentity(dir) {
			continue
		}
		names = append(names, name)
		// The first node may have a log and no cluster yet. Bootstrapping it again is safe.
		if name != allNames[0] && storage.HasLog(dir) {
			founded = true
		}
	}
	switch {
	case len(names) > 0 && count > 0 && count != len(names):
		return nil, "", fmt.Errorf("%s has a playground of %d nodes, not %d", c.dir, len(names), count)
	case founded:
		return names, "", nil
	case len(names) > 0:
		return names, allNames[0], nil
	case count == 0:
		count = 3
	}
	if count < 1 || count > MaxNodes {
		return nil, "", fmt.Errorf("the number of nodes is %d, but must be between 1 and %d", count, MaxNodes)
	}
	return allNames[:count], allNames[0], nil
}

// allNames are the names that nodes may have.
var allNames = func() []string {
	names := make([]string, MaxNodes)
	for i := range names {
		names[i] = fmt.Sprintf("n%d", i+1)
	}
	return names
}()

// assemble joins the nodes that are not members yet, and waits until all are voters.
func (c *Cluster) assemble(ctx context.Context) error {
	all := c.slots()
	for _, s := range all {
		n := s.alive()
		if n == nil {
			continue
		}
		if id, _ := n.Cluster(); id != "" {
			continue
		}
		if err := n.Join(ctx, c.memberAddresses()); err != nil {
			return fmt.Errorf("join %s: %w", s.name, cmp.Or(c.whyNoMemberRuns(), err))
		}
	}
	return c.await(ctx, "all nodes to vote", func() bool {
		var names []string
		var voters [][]string // as each node sees them
		for _, s := range all {
			if n := s.alive(); n != nil {
				names, voters = append(names, s.name), append(voters, n.Voters())
			}
		}
		lacks := func(seen []string) bool {
			return slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(seen, name) })
		}
		return !slices.ContainsFunc(voters, lacks) && c.listed() >= len(names)
	})
}

// listed returns how many members the leader lists, 0 without a leader. A new leader votes before it
// is in the list of a new cluster.
func (c *Cluster) listed() int {
	leader := c.Node(c.Leader())
	if leader == nil {
		return 0
	}
	return leader.Members()
}

// Leader returns the name of the running node that leads in the highest term, or
// "" if none does.
func (c *Cluster) Leader() string {
	name, highest := "", uint64(0)
	for _, s := range c.slots() {
		if n := s.running(); n != nil {
			if term, leads := n.Leads(); leads && term >= highest {
				name, highest = s.name, term
			}
		}
	}
	return name
}

// Node returns a running node, nil if it is paused or does not run. The node may have failed since.
func (c *Cluster) Node(name string) *node.Node {
	s, err := c.slot(name)
	if err != nil {
		return nil
	}
	return s.running()
}

// Names returns the names of all nodes, running or not, in order.
func (c *Cluster) Names() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := make([]string, 0, len(c.nodes))
	for name := range c.nodes {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

// Addresses returns the client addresses of all nodes, running or not, in the order of Names.
func (c *Cluster) Addresses() []string {
	var addrs []string
	for _, s := range c.slots() {
		s.mu.Lock()
		if s.kvAddr != "" {
			addrs = append(addrs, s.kvAddr)
		}
		s.mu.Unlock()
	}
	return addrs
}

// memberAddresses returns the client addresses of the running nodes that are members.
func (c *Cluster) memberAddresses() []string {
	var addrs []string
	for _, s := range c.slots() {
		if n := s.alive(); n != nil {
			if id, _ := n.Cluster(); id != "" {
				addrs = append(addrs, n.KVAddress())
			}
		}
	}
	return addrs
}

// whyNoMemberRuns returns the errors of the nodes that have failed, or nil if a member runs.
func (c *Cluster) whyNoMemberRuns() error {
	if len(c.memberAddresses()) > 0 {
		return nil
	}
	var failures []error
	for _, n := range c.Nodes() {
		if n.Err != nil {
			failures = append(failures, fmt.Errorf("%s has failed: %w", n.Name, n.Err))
		}
	}
	return errors.Join(failures...)
}

func removeAll(path string) error { return safefile.Retry(func() error { return os.RemoveAll(path) }) }

// errClosed is the error of a call that would start a node after Close.
var errClosed = errors.New("the playground is closed")

// lockStaffing locks c.staffing, unless the playground is closed.
func (c *Cluster) lockStaffing() error {
	c.staffing.Lock()
	if c.closing.Err() != nil {
		c.staffing.Unlock()
		return errClosed
	}
	return nil
}

// Close stops all nodes and removes a temporary directory. No written data is lost. No node starts afterwards.
func (c *Cluster) Close() error {
	c.beginClose()
	c.staffing.Lock()
	defer c.staffing.Unlock()
	var all sync.WaitGroup
	for _, s := range c.slots() {
		all.Go(s.close)
	}
	c.mu.Lock()
	for _, s := range c.retired {
		all.Go(s.close)
	}
	c.mu.Unlock()
	all.Wait()
	c.net.Close()
	if c.temporary != nil {
		return c.temporary.Remove()
	}
	return removeAll(c.trash())
}

func (c *Cluster) slot(name string) (*slot, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, ok := c.nodes[name]; ok {
		return s, nil
	}
	return nil, kverr.ErrMemberNotFound.Withf("node %q does not exist", name)
}

func (c *Cluster) slots() []*slot {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]*slot, 0, len(c.nodes))
	for _, s := range c.nodes {
		all = append(all, s)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].name < all[j].name })
	return all
}

func (c *Cluster) await(ctx context.Context, what string, cond func() bool) error {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !cond() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

var _ io.Closer = (*Cluster)(nil)
