package node_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// dialRaftPort returns a connection to a node's Raft port, and a context with which its calls come from a member.
func dialRaftPort(ctx context.Context, t *testing.T, n *node.Node) (context.Context, *grpc.ClientConn) {
	t.Helper()
	status, err := api(t, n).Status(ctx, &kvv1.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	self := status.GetSelf()
	conn, err := grpc.NewClient("passthrough:///"+self.GetRaftAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	id, _ := n.Cluster()
	to := self.GetName() + "@" + self.GetIncarnation()
	return metadata.AppendToOutgoingContext(ctx, "kv-cluster", id, "kv-from", "n9@1", "kv-to", to, "kv-process", "p@127.0.0.1:1", kvv1.ProtocolKey, fmt.Sprint(kvv1.ProtocolVersion)), conn
}

// The messages of a fuzzed sequence are encoded as kind, length and protobuf bytes.
const (
	appendMessage = iota
	voteMessage
	preVoteMessage
	timeoutNowMessage
	snapshotMessage
	messageKinds
)

func encodeMessages(t testing.TB, messages ...proto.Message) (b []byte) {
	for _, m := range messages {
		kind := map[string]byte{
			"AppendEntriesRequest": appendMessage, "RequestVoteRequest": voteMessage, "RequestPreVoteRequest": preVoteMessage,
			"TimeoutNowRequest": timeoutNowMessage, "SnapshotHeader": snapshotMessage,
		}[string(m.ProtoReflect().Descriptor().Name())]
		data, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		b = binary.AppendUvarint(append(b, kind), uint64(len(data)))
		b = append(b, data...)
	}
	return b
}

// sendMessages sends an encoded sequence. What the node answers does not matter. Log entries are numbered from the end of
// the node's log, which has last entries.
func sendMessages(ctx context.Context, conn *grpc.ClientConn, last uint64, b []byte) {
	for len(b) > 0 {
		kind := b[0] % messageKinds
		size, n := binary.Uvarint(b[1:])
		if n <= 0 {
			return
		}
		b = b[1+n:]
		data := b[:min(size, uint64(len(b)))]
		b = b[len(data):]
		sendMessage(ctx, kvv1.NewRaftClient(conn), last, kind, data)
	}
}

func sendMessage(ctx context.Context, c kvv1.RaftClient, last uint64, kind byte, data []byte) {
	ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	var (
		entries  kvv1.AppendEntriesRequest
		vote     kvv1.RequestVoteRequest
		preVote  kvv1.RequestPreVoteRequest
		election kvv1.TimeoutNowRequest
		snapshot kvv1.SnapshotHeader
	)
	switch kind {
	case appendMessage:
		_ = proto.Unmarshal(data, &entries)
		if entries.GetPrevLogTerm() > 0 {
			entries.PrevLogIndex += last
		}
		for _, e := range entries.GetEntries() {
			e.Index += last
		}
		if stream, err := c.AppendEntries(ctx); err == nil && stream.Send(&entries) == nil {
			_, _ = stream.Recv()
		}
	case voteMessage:
		_ = proto.Unmarshal(data, &vote)
		_, _ = c.RequestVote(ctx, &vote)
	case preVoteMessage:
		_ = proto.Unmarshal(data, &preVote)
		_, _ = c.RequestPreVote(ctx, &preVote)
	case timeoutNowMessage:
		_ = proto.Unmarshal(data, &election)
		_, _ = c.TimeoutNow(ctx, &election)
	case snapshotMessage:
		_ = proto.Unmarshal(data, &snapshot)
		if stream, err := c.InstallSnapshot(ctx); err == nil {
			_ = stream.Send(&kvv1.InstallSnapshotRequest{Part: &kvv1.InstallSnapshotRequest_Header{Header: &snapshot}})
			_, _ = stream.CloseAndRecv()
		}
	}
}

// FuzzRaftPort: no sequence of messages on the Raft port panics a member.
func FuzzRaftPort(f *testing.F) {
	caller := &kvv1.Caller{ProtocolVersion: 3, Id: []byte("n9@1"), Addr: []byte("127.0.0.1:9")}
	entry := func(index, term uint64, kind raft.LogType) *kvv1.Entry {
		return &kvv1.Entry{Index: index, Term: term, Type: uint32(kind)}
	}
	const firstTerm = 2 // term of a new cluster's first leader
	commit := func(index, term uint64) *kvv1.AppendEntriesRequest {
		return &kvv1.AppendEntriesRequest{Caller: caller, Term: 100, PrevLogIndex: index, PrevLogTerm: term, LeaderCommitIndex: math.MaxUint64}
	}
	entries := func(prevTerm uint64, e ...*kvv1.Entry) *kvv1.AppendEntriesRequest {
		return &kvv1.AppendEntriesRequest{Caller: caller, Term: 100, PrevLogIndex: e[0].Index - 1, PrevLogTerm: prevTerm, Entries: e}
	}
	noops := entries(firstTerm, entry(1, 90, raft.LogNoop), entry(2, 90, raft.LogNoop), entry(3, 90, raft.LogNoop))
	// A conflict with a gap behind it: Raft removes its own entries from the conflict on, cannot store the new ones, and
	// then applies what it has removed.
	f.Add(encodeMessages(f, noops, entries(90, entry(2, 100, raft.LogNoop), entry(4, 100, raft.LogNoop)), commit(3, 90)))
	f.Add(encodeMessages(f, entries(firstTerm, entry(1, 100, 77)), commit(1, 100)))
	f.Add(encodeMessages(f, entries(firstTerm, entry(1, 100, raft.LogConfiguration)), commit(1, 100)))
	f.Add(encodeMessages(f, entries(firstTerm, entry(1, 100, raft.LogRemovePeerDeprecated)), commit(1, 100)))
	f.Add(encodeMessages(f, &kvv1.RequestVoteRequest{Caller: caller, Term: math.MaxUint64, LeadershipTransfer: true}, &kvv1.TimeoutNowRequest{Caller: caller}))
	f.Add(encodeMessages(f, &kvv1.RequestPreVoteRequest{Caller: caller, Term: math.MaxUint64}, commit(0, firstTerm)))
	f.Add(encodeMessages(f,
		&kvv1.RequestVoteRequest{Caller: caller, Term: 100, LastLogTerm: 99, LeadershipTransfer: true}))
	// A snapshot that is older than the log, and empty.
	f.Add(encodeMessages(f, &kvv1.SnapshotHeader{Caller: caller, Term: 100, SnapshotVersion: 1, LastLogIndex: 1, LastLogTerm: 1}, noops, commit(3, 90)))
	f.Fuzz(func(t *testing.T, b []byte) {
		ctx := testContext(t)
		n := openNode(ctx, t, nil)
		put(ctx, t, n, "k", "v")
		ctx, conn := dialRaftPort(ctx, t, n)
		status, err := api(t, n).Status(ctx, &kvv1.StatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		// The fuzzed messages may fail in any way, so only an ordinary one can show that this caller reaches Raft.
		vote, err := kvv1.NewRaftClient(conn).RequestVote(ctx, &kvv1.RequestVoteRequest{Caller: caller, Term: 1})
		if err != nil || vote.GetTerm() != firstTerm {
			t.Fatalf("Raft answers an old request for a vote with %v, %v", vote, err)
		}
		sendMessages(ctx, conn, status.GetLastLogIndex(), b)
	})
}

// A forged message with the highest possible term must not prevent later elections.
func TestForgedTerm(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		n := openNode(ctx, t, nil)
		to, conn := dialRaftPort(ctx, t, n)
		caller := &kvv1.Caller{ProtocolVersion: 3, Id: []byte("n9@1"), Addr: []byte("127.0.0.1:9")}
		for i, message := range []func(term uint64) proto.Message{
			func(term uint64) proto.Message { // Raft ignores a stranger that asks for a vote, unless its log is newer
				return &kvv1.RequestVoteRequest{Caller: caller, Term: term, LastLogTerm: term, LeadershipTransfer: true}
			},
			func(term uint64) proto.Message { return &kvv1.AppendEntriesRequest{Caller: caller, Term: term} },
		} {
			// An ordinary term shows that such a message reaches Raft.
			ordinary := uint64(100 * (i + 1))
			for _, term := range []uint64{ordinary, math.MaxUint64} {
				sendMessages(to, conn, 0, encodeMessages(t, message(term)))
				put(ctx, t, n, "k", "v")
				if now, _ := n.Leads(); now != ordinary+1 {
					t.Fatalf("after message %d with term %d, the node leads term %d, want %d", i, term, now, ordinary+1)
				}
			}
		}
	})
}

// A vote for a candidate without a readable name is refused: events could not show it.
func TestVoteForInvalidCandidate(t *testing.T) {
	t.Parallel()
	for name, caller := range map[string]*kvv1.Caller{
		"no name":    {ProtocolVersion: 3},
		"not text":   {ProtocolVersion: 3, Id: []byte("\xff@1"), Addr: []byte("127.0.0.1:1")},
		"no address": {ProtocolVersion: 3, Id: []byte("n2@1")},
		"too long":   {ProtocolVersion: 3, Id: []byte("n2@1"), Addr: make([]byte, 500)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				ctx := testContext(t)
				n := openNode(ctx, t, nil)
				to, conn := dialRaftPort(ctx, t, n)
				_, err := kvv1.NewRaftClient(conn).RequestVote(to, &kvv1.RequestVoteRequest{Caller: caller, Term: 100, LastLogIndex: 1 << 40, LastLogTerm: 100, LeadershipTransfer: true})
				fails(t, "the vote", kverr.FromStatus(err), kverr.ErrInvalid)
				put(ctx, t, n, "k", "v")
				events, err := api(t, n).Events(ctx, &kvv1.EventsRequest{})
				if err == nil {
					_, err = events.Recv()
				}
				if err != nil {
					t.Errorf("its events: %v", err)
				}
			})
		})
	}
}

// A notice of removal may be meant for an earlier node with the same name, or come from an old copy of a former leader.
func TestOutdatedNoticeOfRemovalStopsNobody(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2")
		s.remove("n1", "n2")
		s.kill("n2")
		former := "n2@" + identityOf(s.T, s.dir("n2")).Incarnation
		status, err := api(s.T, s.nodes["n1"]).Status(s.ctx, new(kvv1.StatusRequest))
		s.must(err)
		ctx, conn := dialRaftPort(s.ctx, s.T, s.nodes["n1"])
		port := kvv1.NewRaftClient(conn)

		_, err = port.Removed(ctx, &kvv1.RemovedRequest{Name: "n1", Incarnation: "earlier"})
		fails(s.T, "the removal of an earlier n1", err, kverr.ErrWrongReceiver)

		fromFormer, _ := metadata.FromOutgoingContext(ctx)
		fromFormer.Set("kv-from", former)
		notice := &kvv1.RemovedRequest{Name: "n1", Incarnation: status.GetSelf().GetIncarnation()}
		_, err = port.Removed(metadata.NewOutgoingContext(ctx, fromFormer), notice)
		fails(s.T, "a notice from a removed member", err, kverr.ErrUntrusted)
		s.expectRunning("n1")
	})
}
