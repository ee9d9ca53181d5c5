package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	"kv/node/replication"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
)

// scriptedTerm is the term in which a member leads its scripted followers.
const scriptedTerm = 2

// scriptedFollower grants every vote and answers every heartbeat, so that its leader never steps down. The test decides
// which term it reports for reads, and whether it stores entries.
type scriptedFollower struct {
	transport.Handler  // for the methods that nobody calls
	replication.Member // the same
	transport          *transport.Transport
	term               atomic.Uint64
	storesNothing      atomic.Bool
}

func (f *scriptedFollower) Leader() (uint64, raft.ServerID)       { return f.term.Load(), "" }
func (*scriptedFollower) Applied() uint64                         { return 0 }
func (*scriptedFollower) Received(*raft.AppendEntriesRequest)     {}
func (*scriptedFollower) MayLoseVote(raft.ServerID) bool          { return false }
func (*scriptedFollower) Votes() bool                             { return true }
func (*scriptedFollower) Candidate(id string, _, _ uint64) string { return id }

// Confirm answers late in another term, so that the leader first gets the answers that are in its favor.
func (f *scriptedFollower) Confirm(context.Context, *kvv1.ConfirmRequest) (*kvv1.ConfirmResponse, error) {
	term := f.term.Load()
	if term != scriptedTerm {
		time.Sleep(time.Millisecond)
	}
	return &kvv1.ConfirmResponse{Term: term}, nil
}

func (f *scriptedFollower) answer(request any) (any, error) {
	switch r := request.(type) {
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{Term: r.Term, Granted: true}, nil
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{Term: r.Term, Granted: true}, nil
	case *raft.AppendEntriesRequest:
		if len(r.Entries) == 0 || !f.storesNothing.Load() {
			return &raft.AppendEntriesResponse{Term: r.Term, Success: true}, nil
		}
	}
	return nil, errors.New("the message was lost")
}

func newScriptedFollower(t *testing.T, name string) (*scriptedFollower, raft.Server) {
	t.Helper()
	listener, err := testsched.TCP(t).Listen("127.0.0.1:0")
	must.NoError(t, err)
	id, address := raft.ServerID(ServerID(name, "1")), raft.ServerAddress(listener.Addr().String())
	f := new(scriptedFollower)
	f.term.Store(scriptedTerm)
	replicator := replication.New(replication.Config{
		ID: id, Address: address, Member: f, HeartbeatTimeout: time.Second,
	})
	f.transport, err = transport.Open(transport.Config{
		ClusterID: "c", LocalID: id, Advertise: string(address), Listener: listener, TCP: testsched.TCP(t),
		Handler: f, Replicator: replicator,
	})
	must.NoError(t, err)
	t.Cleanup(f.transport.Close)
	go func() {
		for {
			select {
			case rpc := <-replicator.Consumer():
				rpc.Respond(f.answer(rpc.Command))
			case <-t.Context().Done():
				return
			}
		}
	}()
	return f, raft.Server{ID: id, Address: address}
}

// withFollowers gives a member that has not started a cluster of scripted followers, and returns them, voters first.
func (m *testMember) withFollowers(t *testing.T, voters, learners int) (followers []*scriptedFollower) {
	t.Helper()
	servers := []raft.Server{{ID: raft.ServerID(m.cfg.ID), Address: raft.ServerAddress(m.cfg.Transport.Advertise)}}
	for i := range voters + learners {
		follower, server := newScriptedFollower(t, fmt.Sprint("n", i+2))
		if i >= voters {
			server.Suffrage = raft.Nonvoter
		}
		followers, servers = append(followers, follower), append(servers, server)
	}
	data := raft.EncodeConfiguration(raft.Configuration{Servers: servers})
	must.NoError(t, m.cfg.Stores.Vote.SetUint64([]byte("CurrentTerm"), 1))
	must.NoError(t, m.cfg.Stores.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: data}))
	return followers
}

// startLeading starts a member, and waits until it serves reads and all followers have its log.
func (m *testMember) startLeading(t *testing.T) {
	t.Helper()
	m.start(t)
	must.Eventually(t, "the leader to be ready", func() bool { return m.AwaitReadIndex(t.Context()) == nil })
	for _, s := range m.Servers()[1:] {
		must.Eventually(t, "the log at "+s.ID, func() bool { return m.Follower(s.ID).Match == m.Status().LastIndex })
	}
}

// readEverywhere has a leader confirm a read in each way that there is, and returns the results.
func (m *testMember) readEverywhere(ctx context.Context, followers []*scriptedFollower) map[string]error {
	results := map[string]error{"a read at n1": m.AwaitReadIndex(ctx), "a call for the leader": m.ConfirmLeader(ctx)}
	for i, f := range followers {
		_, err := f.transport.ReadIndex(ctx, raft.ServerID(m.cfg.ID), raft.ServerAddress(m.cfg.Transport.Advertise))
		results[fmt.Sprint("a read at n", i+2)] = err
	}
	return results
}
