package transport

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/testsched"
)

// Each function of a Config without a Replicator is optional, also beside a log.
func TestLogWithoutAddress(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cfg := testConfig(t, "n1")
		cfg.Log = raft.NewInmemStore()
		a, b := openTransport(t, cfg), mustOpen(t, "n2", nil)
		received := make(chan int, 1)
		answer(t, b, func(rpc raft.RPC) (any, error) {
			received <- len(rpc.Command.(*raft.AppendEntriesRequest).Entries)
			return &raft.AppendEntriesResponse{Term: 10, Success: true}, nil
		})
		if err := a.AppendEntries("n2", b.LocalAddr(), appendRequest(), new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		if n := <-received; n != 1 {
			t.Errorf("%d entries arrived", n)
		}
	})
}

// Without a Replicator, a Transport is the raft.Transport of a program: two of them elect a leader, which commits an
// entry. Config.Gate holds back its appends.
func TestTransportWithoutReplicatorCarriesRaft(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var servers raft.Configuration
		transports := make(map[raft.ServerID]*Transport)
		for _, id := range []raft.ServerID{"n1", "n2"} {
			transports[id] = openTransport(t, testConfig(t, id))
			servers.Servers = append(servers.Servers, raft.Server{ID: id, Address: transports[id].LocalAddr()})
		}
		var c cluster
		for id, tr := range transports {
			m := &member{id: id, store: &faultyStore{InmemStore: raft.NewInmemStore()}, fsm: &counterFSM{}}
			m.store.appended = tr.Appended
			m.run(t, tr, tr.CancelCalls, 10*time.Millisecond, servers)
			c = append(c, m)
		}
		write(t, c.leader(t), 8, 10)
		c.waitApplied(t, 8)

		cfg, hung := testConfig(t, "n3"), errors.New("disk hangs")
		cfg.Gate = func() error { return hung }
		to, resp := transports["n2"].LocalAddr(), new(raft.AppendEntriesResponse)
		mustErrorIs(t, openTransport(t, cfg).AppendEntries("n2", to, appendRequest(), resp), hung)
	})
}

// Config.Leader is optional, so a transport without it cannot tell that its leader has stepped down.
func TestHeartbeatWithoutConfigLeader(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		b := mustOpen(t, "n2", nil)
		cfg := testConfig(t, "n1")
		cfg.Log = raft.NewInmemStore()
		cfg.Address = func(raft.ServerID) raft.ServerAddress { return b.LocalAddr() }
		a := openTransport(t, cfg)
		answer(t, b, func(rpc raft.RPC) (any, error) {
			return &raft.AppendEntriesResponse{Term: 10, Success: true}, nil
		})
		if err := a.AppendEntries("n2", b.LocalAddr(), appendRequest(), new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal("append: ", err)
		}
		beat := &raft.AppendEntriesRequest{RPCHeader: appendRequest().RPCHeader, Term: 10}
		if err := a.AppendEntries("n2", b.LocalAddr(), beat, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal("heartbeat: ", err)
		}
	})
}
