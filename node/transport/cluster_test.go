package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"

	"kv/node/nodetest/testsched"
)

// counterFSM counts the commands it applied and their bytes.
type counterFSM struct{ commands, bytes atomic.Int64 }

func (f *counterFSM) Apply(l *raft.Log) any {
	f.bytes.Add(int64(len(l.Data)))
	return f.commands.Add(1)
}

func (f *counterFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("not in this test") }
func (f *counterFSM) Restore(io.ReadCloser) error         { return errors.New("not in this test") }

// faultyStore fails as many appends as fail holds.
type faultyStore struct {
	*raft.InmemStore
	fail     atomic.Int64
	appended func() // tells the replicator, as the log store of package consensus does
}

func (s *faultyStore) StoreLogs(logs []*raft.Log) error {
	if s.fail.Add(-1) >= 0 {
		return errors.New("injected store error")
	}
	defer s.appended()
	return s.InmemStore.StoreLogs(logs)
}

// member is a real Raft above our transport.
type member struct {
	*raft.Raft
	id    raft.ServerID
	trans *endpoint
	store *faultyStore
	fsm   *counterFSM
	// What it sent: AppendEntries with entries, the entries in them, and the largest.
	messages, entries, largest atomic.Int64
	cut                        atomic.Bool // its calls fail, and those to it
}

// cluster is three members on loopback; commitTimeout is Raft's.
type cluster []*member

func newCluster(t *testing.T, commitTimeout time.Duration, change func(*setup)) cluster {
	t.Helper()
	var c cluster
	for i := range 3 {
		c = append(c, &member{id: raft.ServerID(fmt.Sprintf("n%d", i+1)), store: &faultyStore{InmemStore: raft.NewInmemStore()}, fsm: &counterFSM{}})
	}
	var conf raft.Configuration
	for _, m := range c {
		m.trans = mustOpen(t, m.id, func(cfg *setup) {
			cfg.leader, cfg.HeartbeatTimeout, cfg.ElectionTimeout = m.leader, time.Second, time.Second
			cfg.DialOptions, cfg.log, cfg.Address = c.links(m), m.store, c.address
			if change != nil {
				change(cfg)
			}
		})
		conf.Servers = append(conf.Servers, raft.Server{ID: m.id, Address: m.trans.LocalAddr()})
	}
	for _, m := range c {
		m.start(t, commitTimeout, conf)
	}
	return c
}

func (c cluster) address(id raft.ServerID) raft.ServerAddress {
	for _, m := range c {
		if m.id == id {
			return m.trans.LocalAddr()
		}
	}
	return ""
}

func (m *member) leader() (uint64, raft.ServerID) {
	if m.Raft == nil {
		return 0, ""
	}
	_, leader := m.LeaderWithID()
	return m.CurrentTerm(), leader
}

func (m *member) start(t *testing.T, commitTimeout time.Duration, conf raft.Configuration) {
	t.Helper()
	m.store.appended = m.trans.Appended
	m.run(t, m.trans.Replicator, m.trans.CancelCalls, commitTimeout, conf)
}

// run starts Raft on a raft.Transport, whose calls cancel ends.
func (m *member) run(t *testing.T, tr raft.Transport, cancel func(), commitTimeout time.Duration,
	conf raft.Configuration) {
	t.Helper()
	cfg := raft.DefaultConfig()
	cfg.LocalID = m.id
	cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = time.Second, time.Second, time.Second
	cfg.CommitTimeout = commitTimeout
	cfg.MaxAppendEntries = 64
	cfg.Logger = hclog.NewNullLogger()
	cfg.NoLegacyTelemetry = true
	snaps := raft.NewInmemSnapshotStore()
	if err := raft.BootstrapCluster(cfg, m.store, m.store, snaps, tr, conf); err != nil {
		t.Fatal(err)
	}
	r, err := raft.NewRaft(cfg, m.fsm, m.store, m.store, snaps, tr)
	if err != nil {
		t.Fatal(err)
	}
	m.Raft = r
	t.Cleanup(func() {
		cancel()
		if err := r.Shutdown().Error(); err != nil {
			t.Error(err)
		}
	})
}

// links count what m sends, and fail while m or the receiver is cut off.
func (c cluster) links(m *member) []grpc.DialOption {
	cut := func(cc *grpc.ClientConn) error {
		if m.cut.Load() || c.cutAt(cc.Target()) {
			return errors.New("the link is cut")
		}
		return nil
	}
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoker grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if err := cut(cc); err != nil {
				return err
			}
			return invoker(ctx, method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, streamer grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			stream, err := streamer(ctx, desc, cc, method, opts...)
			return &countedStream{stream, m, func() error { return cut(cc) }}, err
		}),
	}
}

// countedStream is a stream that links watch.
type countedStream struct {
	grpc.ClientStream
	from *member
	cut  func() error
}

func (s *countedStream) SendMsg(msg any) error {
	if err := s.cut(); err != nil {
		return err
	}
	if a, ok := msg.(*kvv1.AppendEntriesRequest); ok && len(a.GetEntries()) > 0 {
		s.from.count(a)
	}
	return s.ClientStream.SendMsg(msg)
}

func (c cluster) cutAt(target string) bool {
	for _, m := range c {
		if m.cut.Load() && target == "passthrough:///"+string(m.trans.LocalAddr()) {
			return true
		}
	}
	return false
}

func (m *member) count(a *kvv1.AppendEntriesRequest) {
	m.messages.Add(1)
	m.entries.Add(int64(len(a.GetEntries())))
	size := int64(0)
	for _, e := range a.GetEntries() {
		size += int64(len(e.GetData()))
	}
	for old := m.largest.Load(); size > old && !m.largest.CompareAndSwap(old, size); old = m.largest.Load() {
	}
}

func (c cluster) leader(t *testing.T) *member {
	t.Helper()
	var leader *member
	waitFor(t, func() string {
		for _, m := range c {
			if !m.cut.Load() && m.State() == raft.Leader {
				leader = m
				return ""
			}
		}
		return "no leader"
	})
	return leader
}

func (c cluster) follower(t *testing.T) *member {
	leader := c.leader(t)
	for _, m := range c {
		if m != leader {
			return m
		}
	}
	panic("unreachable")
}

// write applies n commands of size bytes at once and waits for all.
func write(t *testing.T, leader *member, n, size int) {
	t.Helper()
	data := bytes.Repeat([]byte("x"), size)
	futures := make(chan raft.ApplyFuture, n)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range n / 8 {
				futures <- leader.Apply(data, limit)
			}
		})
	}
	doneCh := make(chan error, 1)
	go func() {
		wg.Wait()
		close(futures)
		var first error
		for f := range futures {
			if err := f.Error(); err != nil && first == nil {
				first = err
			}
		}
		doneCh <- first
	}()
	if err := receive(t, doneCh, fmt.Sprintf("commit of %d writes", n)); err != nil {
		t.Fatal(err)
	}
}

func (c cluster) waitApplied(t *testing.T, commands int64) {
	t.Helper()
	waitFor(t, func() string {
		for _, m := range c {
			if n := m.fsm.commands.Load(); n != commands {
				return fmt.Sprintf("%s has applied %d of %d", m.id, n, commands)
			}
		}
		return ""
	})
}

// never is a commit timeout that is longer than any test. If Raft waited for it after each batch, the test of
// a burst would not end.
const never = time.Hour

// A burst commits without a wait between its batches, and each entry is sent about once to each follower.
func TestBurstDoesNotStall(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, never, nil)
		leader := c.leader(t)
		write(t, leader, 3000, 300)
		messages, entries := leader.messages.Load(), leader.entries.Load()
		t.Logf("%d messages carried %d entries", messages, entries)
		// One follower may lag behind the majority when the last write commits.
		if messages < 3000/64 || messages > 2*3001 {
			t.Fatalf("%d messages for 2 × 3000 entries", messages)
		}
		if entries > 2*3100 {
			t.Fatalf("%d entries were sent, the same ones repeatedly", entries)
		}
	})
}

// The size of a message is limited, and Raft continues with the next entry.
func TestByteCapWithLargeEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const mib = 1 << 20
		limits := func(cfg *setup) { cfg.MaxAppendBytes, cfg.MaxEntryBytes = 2*mib+1000, mib }
		c := newCluster(t, 10*time.Millisecond, limits)
		leader := c.leader(t)
		write(t, leader, 64, mib)
		c.waitApplied(t, 64)
		for _, m := range c {
			if n := m.fsm.bytes.Load(); n != 64*mib {
				t.Fatalf("%s applied %d bytes", m.id, n)
			}
		}
		if largest := leader.largest.Load(); largest > 2*mib {
			t.Fatalf("a message of %d bytes went out", largest)
		}
	})
}

// An entry above the limit is sent alone.
func TestByteCapSendsAtLeastOneEntry(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 10*time.Millisecond, func(cfg *setup) { cfg.MaxAppendBytes = 1 })
		leader := c.leader(t)
		write(t, leader, 64, 1000)
		c.waitApplied(t, 64)
		if m, e := leader.messages.Load(), leader.entries.Load(); m != e {
			t.Fatalf("%d messages for %d entries", m, e)
		}
	})
}

// A follower catches up after it was disconnected.
func TestFollowerCatchesUp(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 10*time.Millisecond, nil)
		away := c.follower(t)
		away.cut.Store(true)
		write(t, c.leader(t), 2000, 300)
		away.cut.Store(false)
		c.waitApplied(t, 2000)
	})
}

// With Raft's pipeline a follower whose store fails once would never catch up.
func TestFollowerSurvivesStoreErrors(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 10*time.Millisecond, nil)
		leader := c.leader(t)
		follower := c.follower(t)
		write(t, leader, 200, 300)
		follower.store.fail.Store(5)
		write(t, leader, 800, 300)
		waitFor(t, func() string {
			if n := follower.store.fail.Load(); n > 0 {
				return fmt.Sprintf("%d appends are still to fail", n)
			}
			return ""
		})
		c.waitApplied(t, 1000)
	})
}

// Leadership moves over the transport: TimeoutNow, pre-vote and vote.
func TestLeadershipTransfer(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 10*time.Millisecond, nil)
		old, next := c.leader(t), c.follower(t)
		write(t, old, 80, 10)
		if err := old.LeadershipTransferToServer(next.id, next.trans.LocalAddr()).Error(); err != nil {
			t.Fatal(err)
		}
		waitFor(t, func() string {
			if next.State() != raft.Leader {
				return fmt.Sprintf("%s is a %v", next.id, next.State())
			}
			return ""
		})
		write(t, next, 80, 10)
		c.waitApplied(t, 160)
	})
}

// A follower whose log has entries beyond a message must not commit them, even if the leader's commit index is higher:
// they may be those of an earlier leader, which were never committed. Raft's own minimum is the end of its log.
func TestCommitIndexIsLimitedToTheMessage(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		a, b := mustOpen(t, "n1", nil), &member{id: "n2", store: &faultyStore{InmemStore: raft.NewInmemStore()}, fsm: &counterFSM{}}
		b.trans = mustOpen(t, "n2", func(c *setup) { c.log = b.store })
		b.start(t, time.Second, raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: a.LocalAddr()}, {ID: "n2", Address: b.trans.LocalAddr()}}})
		send := func(term, prev, prevTerm, commit uint64, entries ...*raft.Log) {
			t.Helper()
			var resp raft.AppendEntriesResponse
			req := &raft.AppendEntriesRequest{RPCHeader: header("n1"), Term: term, PrevLogEntry: prev, PrevLogTerm: prevTerm, LeaderCommitIndex: commit, Entries: entries}
			if err := a.AppendEntries("n2", b.trans.LocalAddr(), req, &resp); err != nil || !resp.Success {
				t.Fatalf("answer %+v, %v", resp, err)
			}
		}
		command := func(index, term uint64) *raft.Log { return &raft.Log{Index: index, Term: term, Type: raft.LogCommand} }
		send(2, 1, 1, 0, command(2, 2), command(3, 2)) // entry 3 is not committed
		send(4, 1, 1, 3, command(2, 2))                // the leader of term 4 has another entry 3
		if n := b.CommitIndex(); n != 2 {
			t.Fatalf("the follower committed entry %d", n)
		}
		send(4, 2, 2, 3, command(3, 4))
		if n := b.CommitIndex(); n != 3 {
			t.Fatalf("commit index %d after the leader's entry 3", n)
		}
	})
}
