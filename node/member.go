package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"kv/node/auth"
	"kv/node/compactor"
	"kv/node/consensus"
	"kv/node/diag"
	"kv/node/fsm"
	"kv/node/lease"
	"kv/node/server"
	"kv/node/storage"
	"kv/node/transport"
	"kv/node/watch"
	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// member is the part of a node that belongs to a cluster. A node that waits has none.
type member struct {
	cfg   Config
	given givenLimits
	id    storage.Identity // when it was opened
	self  *kvv1.Member
	dir   *storage.Dir
	tcp   *dial.TCP
	guard *auth.Guard // nil in an open cluster

	lastIndexAtStart uint64                      // of the log
	deleted          atomic.Pointer[kverr.Error] // see deletion
	lookedAt         atomic.Pointer[time.Time]   // when deletion last looked at the directory
	heard            atomic.Pointer[hearsay]     // see heardView
	newestVersion    atomic.Bool                 // the cluster has it; a write then needs no lock of the machine to be allowed

	log          *storage.Log
	snapshots    *storage.SnapshotStore
	machine      *fsm.Machine
	consensus    *consensus.Consensus
	toLeader     *leaderStreams
	membership   *membership
	registration *registration
	watches      *watch.Hub
	compactor    *compactor.Compactor
	lessor       *lease.Lessor
	kv           *server.KV
	recorder     *diag.Recorder

	ctx    context.Context // ends when the member stops
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// openMember opens what is in the data directory, wires the parts and connects to the cluster.
func (n *Node) openMember(id storage.Identity) (*member, error) {
	cfg := n.cfg
	stores, err := n.dir.OpenStores(storage.Options{
		SegmentBytes: cfg.SegmentBytes,
		OnFatal:      func(err error) { n.fail(fmt.Errorf("disk: %w", err)) },
		Clock:        cfg.DiskClock,
		Syncs:        &n.syncs,
		Logger:       cfg.Logger,
	})
	if err != nil {
		return nil, err
	}
	m := &member{
		cfg:       cfg,
		given:     n.given,
		id:        id,
		self:      n.self,
		dir:       n.dir,
		tcp:       n.tcp,
		guard:     n.guard,
		log:       stores.Log,
		snapshots: stores.Snapshots,
		machine:   fsm.New(fsm.Options{OnFatal: n.fail, Migrated: id.Migrated}),
		recorder:  diag.NewRecorder(cfg.Events, cfg.Name, cfg.HeartbeatTimeout),
	}
	m.lastIndexAtStart, _ = stores.Log.LastIndex() // Start reports a broken log
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.consensus = consensus.New(consensus.Config{
		ID:      memberID(m.self),
		Create:  id.Founding,
		Stores:  stores,
		Machine: m.machine,
		Transport: transport.Config{
			ClusterID:         id.ClusterID,
			Advertise:         m.self.GetRaftAddress(),
			Listener:          n.raftListener,
			TCP:               n.tcp,
			Guard:             n.guard,
			WrongPort:         cfg.wrongPort(),
			Register:          n.server.RegisterForwarded,
			Watched:           func() bool { return m.watches.Watches() > 0 },
			ClusterVersion:    m.machine.Version,
			MaxClusterVersion: cfg.MaxClusterVersion,
			MaxEntryBytes:     maxEntryBytes(),
			DialOptions:       append(slices.Clip(cfg.DialOptions), grpc.WithStatsHandler(kverr.SentHandler{})),
		},
		Join: func(ctx context.Context, req *kvv1.JoinRequest) (*kvv1.JoinResponse, error) {
			return m.membership.join(ctx, req, func() error { return nil })
		},
		Removed: func(_ context.Context, req *kvv1.RemovedRequest) (*kvv1.RemovedResponse, error) {
			return m.registration.handleRemoved(req)
		},
		HeartbeatTimeout: cfg.HeartbeatTimeout,
		ElectionTimeout:  cfg.ElectionTimeout,
		StallTimeout:     cfg.StallTimeout,
		SnapshotBytes:    cfg.SnapshotBytes,
		TrailingEntries:  cfg.TrailingEntries,
		Clock:            cfg.Clock,
		Lead:             m.lead,
		Applied: func() {
			n.followVersion(m)
			m.applied()
		},
		Fatal:    n.fail,
		Observer: m.recorder,
		Logger:   cfg.Logger,
	})
	m.toLeader = &leaderStreams{consensus: m.consensus, streams: make(map[streamKey]*leaderStream)}
	m.membership = &membership{
		consensus: m.consensus,
		machine:   m.machine,
		self:      m.self,
		id:        id,
		cfg:       cfg,
		tcp:       n.tcp,
		write:     m.write,
		record:    m.record,
		logger:    cfg.Logger,
	}
	m.registration = &registration{
		consensus:  m.consensus,
		machine:    m.machine,
		self:       m.self,
		id:         id,
		cfg:        cfg,
		peers:      m.peers,
		removed:    func() { n.fail(removedError(cfg.Name, n.dir.Path())) },
		registered: make(chan struct{}),
	}
	m.watches = watch.NewHub(watch.Config{Machine: m.machine, Header: m.header, Fresh: m.fresh})
	m.compactor = compactor.New(compactor.Config{
		Machine: m.machine,
		Current: m.historyLimits,
		Now:     cfg.Now,
		Compact: func(ctx context.Context, revision uint64) error {
			compact := &kvv1.CompactRequest{Revision: revision}
			return m.write(ctx, &kvv1.Command{Op: &kvv1.Command_Compact{Compact: compact}})
		},
		Logger: cfg.Logger,
	})
	m.lessor = lease.New(lease.Config{
		Machine:  m.machine,
		WriteOwn: m.write,
		Confirm:  m.consensus.ConfirmLeader,
		Header:   m.header,
		Now:      cfg.Now,
		Logger:   cfg.Logger,
	})
	m.kv = server.NewKV(server.KVConfig{
		Machine:        m.machine,
		Propose:        m.propose,
		Allow:          m.allow,
		AwaitReadIndex: m.consensus.AwaitReadIndex,
		Watch:          m.watches.Serve,
		Header:         m.header,
		Freshness:      m.freshness,
	}, n.server.Gate())
	if err := m.consensus.Start(); err != nil {
		m.close()
		return nil, err
	}
	m.wg.Go(func() { m.watches.Run(n.ctx) }) // the client port waits for the end of the watches
	m.wg.Go(func() { m.registration.run(m.ctx) })
	m.wg.Go(func() { m.watchFiles(stores) })
	m.wg.Go(m.watchMemory)
	return m, nil
}

// applied is called after entries were applied, by the goroutine that applies the next.
func (m *member) applied() {
	m.registration.update()
	m.watches.Publish()
	m.compactor.Notify()
	m.lessor.Notify()
}

// stop ends the member in good order. ctx bounds how long that may take.
func (m *member) stop(ctx context.Context) {
	m.consensus.Stop(ctx)
	m.close()
}

// disconnect closes the connections to other members. It does not wait for the disk.
func (m *member) disconnect() {
	m.cancel()
	m.consensus.Disconnect()
}

// close ends the member at once. It waits for the disk.
func (m *member) close() {
	m.cancel()
	m.consensus.Close()
	m.toLeader.close()
	m.wg.Wait()
}

// write replicates a command of this member's own. Unlike those of clients it is never refused for
// overload.
func (m *member) write(ctx context.Context, c *kvv1.Command) error {
	if err := cmp.Or(m.allow(c), m.checkWritable()); err != nil {
		return err
	}
	encoded, err := fsm.AppendCommand(nil, c)
	if err != nil {
		return err
	}
	result, err := m.consensus.ProposeOwn(ctx, encoded)
	if err != nil {
		return err
	}
	return server.StateError(m.machine, result.Err)
}

// record adds an event of the current term.
func (m *member) record(ev *kvv1.Event) {
	ev.Term = m.consensus.Term()
	m.cfg.Events.Add(ev)
}

// header returns the header of a response from the state at a revision.
func (m *member) header(revision uint64) *kvv1.Header {
	clusterID, _ := m.machine.Cluster()
	if clusterID != "" { // after a recovery the state has the old one, until the whole log is applied
		clusterID = m.id.ClusterID
	}
	applied, _ := m.machine.Applied()
	h := &kvv1.Header{
		ClusterId:    clusterID,
		Member:       m.cfg.Name,
		Term:         m.consensus.Term(),
		Revision:     revision,
		AppliedIndex: applied,
	}
	if leader := m.consensus.LeaderHint(); leader.Name != "" {
		h.Leader = protoLeader(leader)
	}
	return h
}

func protoLeader(l kverr.Leader) *kvv1.Leader {
	return &kvv1.Leader{Name: l.Name, Address: l.Address, Term: l.Term}
}

// freshness says how old this member's state may be.
func (m *member) freshness() *kvv1.Freshness {
	status := m.consensus.Status()
	f := &kvv1.Freshness{CommitIndex: status.CommitIndex}
	switch {
	case status.Role == kvv1.Role_ROLE_LEADER:
	case status.LastContact.IsZero():
		f.NeverContacted = true
	default:
		f.LastContactMs = uint64(time.Since(status.LastContact).Milliseconds())
	}
	return f
}

// fresh reports whether this member leads or has recently received something from a leader.
func (m *member) fresh() bool {
	return m.consensus.IsLeader() || time.Since(m.consensus.Status().LastContact) <= 2*m.cfg.ElectionTimeout
}

// memberID returns the server ID of a member.
func memberID(m *kvv1.Member) string { return consensus.ServerID(m.GetName(), m.GetIncarnation()) }

// sleep waits for d and reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
