package transport

import (
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
	"kv/node/replication"
)

// endpoint is a transport with its replicator, wired as package consensus does it. A test sends and receives Raft's
// messages through the replicator.
type endpoint struct {
	*replication.Replicator
	*Transport
}

// setup is the configuration of an endpoint, and the state of the member that its replicator works for.
type setup struct {
	Config
	log       raft.LogStore
	leader    func() (term uint64, leader raft.ServerID)
	diskError func() error
}

// testConfig returns the configuration of a transport on a free port, without a replicator.
func testConfig(t testing.TB, id raft.ServerID) Config {
	t.Helper()
	lis := mustListen(t, "127.0.0.1:0")
	return Config{
		ClusterID: testCluster,
		LocalID:   id,
		Advertise: lis.Addr().String(),
		Listener:  lis,
		TCP:       testsched.TCP(t),
		Handler:   &fakeHandler{},
		// A test that expects a timeout sets a short one.
		HeartbeatTimeout: limit, ElectionTimeout: limit,
	}
}

func openTransport(t testing.TB, cfg Config) *Transport {
	t.Helper()
	tr, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tr.Close)
	return tr
}

// mustOpen opens the endpoint of a member with an empty log and no leader. change, unless nil, edits that setup.
func mustOpen(t testing.TB, id raft.ServerID, change func(*setup)) *endpoint {
	t.Helper()
	s := &setup{
		Config:    testConfig(t, id),
		log:       raft.NewInmemStore(),
		leader:    func() (uint64, raft.ServerID) { return 0, "" },
		diskError: func() error { return nil },
	}
	if change != nil {
		change(s)
	}
	s.Replicator = replication.New(replication.Config{
		ID: id, Address: raft.ServerAddress(s.Advertise), Member: fakeMember{s}, Log: s.log,
		HeartbeatTimeout: s.HeartbeatTimeout, MaxAppendBytes: s.MaxAppendBytes,
	})
	return &endpoint{s.Replicator, openTransport(t, s.Config)}
}

// fakeMember implements replication.Member.
type fakeMember struct{ setup *setup }

func (m fakeMember) Leader() (uint64, raft.ServerID)       { return m.setup.leader() }
func (m fakeMember) DiskError() error                      { return m.setup.diskError() }
func (fakeMember) Durable(upTo uint64) uint64              { return upTo }
func (fakeMember) Applied() uint64                         { return 0 }
func (fakeMember) Received(*raft.AppendEntriesRequest)     {}
func (fakeMember) MayLoseVote(raft.ServerID) bool          { return false }
func (fakeMember) Votes() bool                             { return true }
func (fakeMember) Candidate(id string, _, _ uint64) string { return id }

// Address takes every node for a member unless the test has a configuration, because only members get entries.
func (m fakeMember) Address(id raft.ServerID) raft.ServerAddress {
	if m.setup.Address == nil {
		return "member:1"
	}
	return m.setup.Address(id)
}
