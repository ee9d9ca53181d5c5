// Package node runs one member of a cluster: it opens, joins, leads and closes. The parts of a member are
// packages of their own; openMember connects them. DESIGN.md has the path of a put, a read and an election.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"kv/node/auth"
	"kv/node/consensus"
	"kv/node/diag"
	"kv/node/internal/beat"
	"kv/node/internal/lock"
	"kv/node/latency"
	"kv/node/server"
	"kv/node/storage"
	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// portsTimeout bounds how long a node whose disk hangs waits for its ports to close. Calls in flight
	// have less time to end.
	portsTimeout = 2 * time.Second
	// closeTimeout bounds how long Stop waits after its ctx has ended.
	closeTimeout = 3 * time.Second
)

// Node is one running node. Its methods are safe for concurrent use.
type Node struct {
	cfg          Config
	given        givenLimits
	self         *kvv1.Member // this node's row in the member table
	started      time.Time
	dir          *storage.Dir
	tcp          *dial.TCP
	guard        *auth.Guard // nil in an open cluster
	created      bool        // see Created
	server       *server.Server
	cluster      *clusterService
	raftListener net.Listener
	plainRaft    net.Listener      // raftListener without TLS and injected faults
	syncs        latency.Histogram // of the log and the vote
	disk         diskWatch
	refusal      atomic.Pointer[quotaRefusal] // the latest

	joining      lock.Mutex    // one join at a time
	stopRefusing func()        // guarded by joining; see refuseCalls
	joined       chan struct{} // closed when the node has a member
	member       atomic.Pointer[member]

	mu  sync.Mutex
	id  storage.Identity // guarded by mu
	err error            // guarded by mu; see Err

	diverging lock.Once // see markDiverged
	ending    lock.Once
	ended     chan struct{} // see Done
	done      func()        // closes ended; may be called again
	loops     sync.WaitGroup
	ctx       context.Context // ends when the node begins to end
	cancel    context.CancelFunc
}

// Open starts a node from its data directory. If the directory belongs to a cluster, the node is a member
// again. If not, the node creates a cluster if cfg.Bootstrap is set, and otherwise waits for Join. Errors: a
// port or the directory is in use, the directory is damaged or has another format, the member was removed.
func Open(cfg Config) (_ *Node, err error) {
	cfg = cfg.withoutDeprecated()
	n := &Node{
		started:      time.Now(),
		tcp:          &dial.TCP{Network: cfg.Network},
		stopRefusing: func() {},
		joined:       make(chan struct{}),
		ended:        make(chan struct{}),
	}
	n.done = sync.OnceFunc(func() { close(n.ended) })
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if cfg.DataDir == "" {
		cfg.DataDir = DefaultDataDir
	}
	if n.dir, err = storage.OpenDir(cfg.DataDir, cfg.DiskHook); errors.Is(err, storage.ErrLocked) {
		return nil, fmt.Errorf("%w: choose another with -data-dir or DATA_DIR", err)
	} else if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.dir.Close()
		}
	}()
	if n.id, err = n.dir.Identity(); err != nil {
		return nil, err
	}
	kv, err := n.configure(cfg)
	if err != nil {
		return nil, err
	}
	path, _ := filepath.Abs(cfg.DataDir) // fails only without a working directory
	n.cfg.Logger.Info("using the data directory", "data-dir", cmp.Or(path, cfg.DataDir), "new", n.id.ClusterID == "")
	n.cfg.Events.Add(&kvv1.Event{Kind: kvv1.Event_KIND_STARTED, Version: Version})
	n.newServer()
	n.loops.Go(func() {
		if err := n.server.Serve(kv); err != nil {
			n.fail(err)
		}
	})
	n.loops.Go(n.watchHealth)
	if n.guard != nil {
		n.loops.Go(func() { n.guard.Run(n.ctx) })
	}
	if err := n.start(); err != nil {
		n.end(&kvv1.Event{Failure: diag.Failure(err)}, func(m *member) { m.close() })
		return nil, err
	}
	return n, nil
}

// configure completes the configuration, binds the ports and saves the identity.
func (n *Node) configure(cfg Config) (kv net.Listener, err error) {
	if n.id.Removed {
		return nil, removedError(n.id.Name, cfg.DataDir)
	}
	if n.id.Recovering {
		return nil, fmt.Errorf("the recovery of %s was interrupted: run kv recover again", cfg.DataDir)
	}
	if err := checkDiverged(n.dir); err != nil {
		return nil, err
	}
	if cfg.Name != "" && n.id.ClusterID != "" && cfg.Name != n.id.Name {
		return nil, fmt.Errorf("data directory %s belongs to node %q, not %q: start that node without -node-id and NODE_ID, "+
			"or give a new node another directory with -data-dir or DATA_DIR", cfg.DataDir, n.id.Name, cfg.Name)
	}
	cfg = portsOf(cfg)
	chosen := cfg
	n.cfg, n.given = cfg.withDefaults(n.id), limitsOf(cfg)
	if err := firstOf(n.cfg.validate(), chosen.checkHosts(n.id)); err != nil {
		return nil, err
	}
	if n.cfg.ExtraHosts, err = rememberExtraHosts(n.dir, n.cfg.ExtraHosts); err != nil {
		return nil, err
	}
	if kv, err = n.listen(n.cfg.KVListener, n.cfg.KVPort, "KV_PORT", "-kv-port"); err != nil {
		return nil, err
	}
	if n.raftListener, err = n.listen(n.cfg.RaftListener, n.cfg.RaftPort, "RAFT_PORT", "-raft-port"); err != nil {
		kv.Close()
		return nil, err
	}
	n.plainRaft = n.raftListener
	if wrap := n.cfg.WrapListener; wrap != nil {
		kv, n.raftListener = wrap(kv), wrap(n.raftListener)
	}
	if err := n.identify(chosen, exposed(kv) || exposed(n.raftListener)); err != nil {
		kv.Close()
		n.raftListener.Close()
		return nil, err
	}
	if n.guard != nil {
		kv, n.raftListener = n.guard.ClientPort(kv), n.guard.RaftPort(n.raftListener)
	}
	return kv, nil
}

// identify completes and saves the node's identity. chosen is the configuration without defaults.
func (n *Node) identify(chosen Config, exposed bool) (err error) {
	id := n.id
	id.Name, id.Incarnation = n.cfg.Name, firstOf(id.Incarnation, randomID())
	if id.Secured, err = n.cfg.secured(id, exposed); err != nil {
		return err
	}
	if id.Secured {
		if err := n.openGuard(); err != nil {
			return err
		}
		id.TLS, id.Incarnation = n.cfg.TLS, n.guard.Keyring.Incarnation()
		if id.ClusterID != "" && id.Incarnation != n.id.Incarnation {
			return fmt.Errorf("%s in %s is not the key of this member; %s", auth.KeyFile, n.cfg.DataDir, storage.ReplaceMember)
		}
	} else if exposed {
		n.cfg.Logger.Warn("the cluster is open: anyone who reaches its ports can read, change and destroy all data", "host", n.cfg.Host)
	}
	// Not the defaults: an advertised address that follows from -host must change with it.
	id.Host = firstOf(chosen.Host, id.Host)
	id.Advertise, id.AdvertiseRaft = firstOf(chosen.Advertise, id.Advertise), firstOf(chosen.AdvertiseRaft, id.AdvertiseRaft)
	id.KVPort, id.RaftPort = firstOf(chosen.KVPort, id.KVPort), firstOf(chosen.RaftPort, id.RaftPort)
	n.self = &kvv1.Member{
		Name:        id.Name,
		Incarnation: id.Incarnation,
		RaftAddress: n.cfg.AdvertiseRaft,
		KvAddress:   n.cfg.Advertise,
		Version:     Version,
	}
	return n.saveIdentity(id)
}

// portsOf returns cfg with the ports of listeners that are bound already.
func portsOf(cfg Config) Config {
	for l, port := range map[net.Listener]*int{cfg.KVListener: &cfg.KVPort, cfg.RaftListener: &cfg.RaftPort} {
		if l == nil {
			continue
		}
		if addr, ok := l.Addr().(*net.TCPAddr); ok {
			*port = addr.Port
		}
	}
	return cfg
}

func (n *Node) listen(bound net.Listener, port int, env, flag string) (net.Listener, error) {
	if bound != nil {
		return bound, nil
	}
	l, err := n.tcp.Listen(net.JoinHostPort(n.cfg.Host, strconv.Itoa(port)))
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("port %d on %s is already in use: choose another with %s or %s", port, n.cfg.Host, flag, env)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", env, err)
	}
	return l, nil
}

// start makes the node a member if it has a cluster or should create one. Clients are served already: an
// Invite that arrives now waits for n.joining.
func (n *Node) start() error {
	n.joining.Lock()
	defer n.joining.Unlock()
	id := n.identity()
	switch {
	case id.ClusterID != "":
		if n.cfg.Bootstrap {
			n.cfg.Logger.Info("ignoring -bootstrap: the data directory already belongs to a cluster", "data-dir", n.cfg.DataDir, "cluster", id.ClusterName)
		}
		return n.becomeMember(id)
	case n.cfg.Bootstrap:
		id.ClusterID, id.ClusterName, id.Founding = randomID(), n.cfg.ClusterName, true
		if err := n.createCA(); err != nil {
			return err
		}
		n.created = true
		return n.becomeMember(id)
	default:
		n.wait()
		return nil
	}
}

// becomeMember makes the node a member of the cluster in id, for the first time or again.
func (n *Node) becomeMember(id storage.Identity) error {
	if n.identity().ClusterID == "" {
		if err := n.dir.CreateStores(storage.Options{}); err != nil {
			return err
		}
		if err := n.saveIdentity(id); err != nil {
			return err
		}
	}
	m, err := n.openMember(id)
	if err != nil {
		return err
	}
	n.member.Store(m)
	close(n.joined)
	if id.Founding {
		id.Founding = false
		return n.saveIdentity(id)
	}
	return nil
}

// randomID returns 16 random hex digits.
func randomID() string {
	var b [8]byte
	rand.Read(b[:]) // never fails since Go 1.24
	return hex.EncodeToString(b[:])
}

func (n *Node) identity() storage.Identity {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.id
}

func (n *Node) saveIdentity(id storage.Identity) error {
	if err := n.dir.SaveIdentity(id); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.id = id
	return nil
}

// fail stops the node because of err, which Err returns. It does not wait for that. Only the first error counts.
func (n *Node) fail(err error) {
	if errors.Is(err, consensus.ErrDiverged) { // also while the node stops for another reason
		n.diverging.Do(func() { n.markDiverged(err) })
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil || n.ctx.Err() != nil {
		return
	}
	n.err = err
	n.cfg.Logger.Error("stopping the node", "error", err)
	go n.end(&kvv1.Event{Failure: diag.Failure(err)}, func(m *member) {
		if errors.Is(err, consensus.ErrStalled) {
			n.closePorts(m)
		}
		m.close()
	})
}

// closePorts closes both ports and then Done, without waiting for a disk that hangs. Requests that wait for
// the disk may still be in flight after portsTimeout, but their connections are closed.
func (n *Node) closePorts(m *member) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		var ports sync.WaitGroup
		ports.Go(m.disconnect)
		ports.Go(n.closeClients)
		ports.Wait()
	}()
	select {
	case <-closed:
	case <-time.After(portsTimeout):
	}
	n.done()
}

// Done returns a channel that is closed when the node has stopped, by Stop, by Kill, or because of Err. If the
// disk hangs, only the ports are closed then: the data directory stays locked until the disk responds or the
// process ends.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err returns the error that has stopped the node: the disk failed, data is damaged, or ErrRemoved. It is nil
// while the node runs, and after Stop and Kill.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}

// Stop transfers leadership, completes the calls in flight and closes the node. When ctx ends, it closes the
// node at once. It returns at most 3 s after the end of ctx, even if the disk hangs. It may be called again.
func (n *Node) Stop(ctx context.Context) {
	go n.end(&kvv1.Event{Cause: kvv1.Event_CAUSE_SHUT_DOWN}, func(m *member) { // it may have to wait for an earlier end
		// The calls in flight need Raft, and a leader that stays.
		m.consensus.Resign(ctx)
		n.closeClients()
		m.stop(ctx)
	})
	select {
	case <-n.ended:
		return
	case <-ctx.Done():
	}
	select {
	case <-n.ended:
	case <-time.After(closeTimeout):
		n.cfg.Logger.Warn("stopped without waiting for the disk")
	}
}

// Kill closes the node at once, without a transfer of leadership. It is as close to kill -9 as a process can
// do to itself.
func (n *Node) Kill() {
	go n.end(&kvv1.Event{Cause: kvv1.Event_CAUSE_KILLED}, func(m *member) { m.close() })
	<-n.ended
}

// end closes everything once. closeMember closes the member if there is one, and why has the cause or the
// failure.
func (n *Node) end(why *kvv1.Event, closeMember func(*member)) {
	n.ending.Do(func() {
		why.Kind = kvv1.Event_KIND_STOPPED
		n.cfg.Events.Add(why)
		n.cancel()
		n.joining.Lock() // a join in progress ends with n.ctx
		defer n.joining.Unlock()
		n.server.SetServing(false)
		if m := n.member.Load(); m != nil {
			closeMember(m)
		} else {
			n.stopRefusing()
			n.raftListener.Close()
		}
		n.noteRemoved()
		n.closeClients()
		n.loops.Wait()
		n.dir.Close()
		n.done()
	})
}

// closeClients closes the client port. Calls in flight have a second to end.
func (n *Node) closeClients() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	n.server.Shutdown(ctx)
}

// noteRemoved saves in the data directory that the member was removed.
func (n *Node) noteRemoved() {
	if !errors.Is(n.Err(), kverr.ErrRemoved) {
		return
	}
	id := n.identity()
	id.Removed = true
	if err := n.saveIdentity(id); err != nil {
		n.cfg.Logger.Error("cannot record that this node was removed", "error", err)
	}
}

// watchHealth updates the health service: a node is healthy while it knows a leader and serves keys. It also
// counts the stalls of the disk.
func (n *Node) watchHealth() {
	for wasMistaken := false; ; {
		select {
		case <-time.After(beat.Until(n.cfg.HeartbeatTimeout / 4)):
			m := n.member.Load()
			mistaken := m != nil && m.mistaken() != nil
			if mistaken && !wasMistaken {
				n.server.CloseConnections() // their streams and watches were admitted before
			}
			wasMistaken = mistaken
			n.server.SetServing(m != nil && !mistaken && m.consensus.LeaderHint().Name != "")
			if m != nil {
				n.disk.observe(m.consensus.Status().Stalled)
			}
		case <-n.ctx.Done():
			return
		}
	}
}

// KVAddress returns the address for clients, HOST:PORT.
func (n *Node) KVAddress() string { return n.self.GetKvAddress() }

// RaftAddress returns the address for other nodes, HOST:PORT.
func (n *Node) RaftAddress() string { return n.self.GetRaftAddress() }

// Name returns the node's name, NODE_ID.
func (n *Node) Name() string { return n.cfg.Name }

// Cluster returns the ID and the name of the node's cluster, "" while it has none.
func (n *Node) Cluster() (id, name string) {
	identity := n.identity()
	return identity.ClusterID, identity.ClusterName
}

// Created reports whether Open has created the cluster.
func (n *Node) Created() bool { return n.created }

// Leads returns the node's term, and whether it leads as far as it knows: it may have been deposed.
func (n *Node) Leads() (term uint64, leads bool) {
	m := n.member.Load()
	if m == nil {
		return 0, false
	}
	return m.consensus.Term(), m.consensus.IsLeader()
}

// Voters returns the names of the voters in the node's latest Raft configuration, in the order in which they
// joined.
func (n *Node) Voters() []string {
	m := n.member.Load()
	if m == nil {
		return nil
	}
	var names []string
	for _, s := range m.consensus.Servers() {
		if s.Voter {
			names = append(names, s.Name())
		}
	}
	return names
}

// Members returns the number of members in the node's member table.
func (n *Node) Members() int {
	m := n.member.Load()
	if m == nil {
		return 0
	}
	return len(m.machine.Members())
}

// Hash returns the hash of the node's state and the index of the last entry that was applied to it. All
// members have the same hash at the same index.
func (n *Node) Hash() (hash string, applied uint64) {
	m := n.member.Load()
	if m == nil {
		return "", 0
	}
	snapshot := m.machine.TakeSnapshot()
	defer snapshot.Release()
	applied, _ = snapshot.Applied()
	return snapshot.Hash().String(), applied
}

// ExpireElectionTimer makes the election timer of this node expire once while Config.Clock is paused. See
// consensus.ExpireElectionTimer.
func (n *Node) ExpireElectionTimer(ctx context.Context) error {
	m, err := n.currentMember()
	if err != nil {
		return err
	}
	return m.consensus.ExpireElectionTimer(ctx)
}
