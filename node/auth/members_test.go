package auth_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/internal/pki"
	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// raftMessages returns the messages that name their sender.
func raftMessages(sender string, term uint64) []proto.Message {
	caller := &kvv1.Caller{ProtocolVersion: 3, Id: []byte(sender), Addr: []byte("127.0.0.1:1")}
	header := &kvv1.SnapshotHeader{Caller: caller, SnapshotVersion: 1, Term: term, LastLogIndex: 1000, LastLogTerm: term}
	return []proto.Message{
		&kvv1.RequestPreVoteRequest{Caller: caller, Term: term},
		&kvv1.RequestVoteRequest{Caller: caller, Term: term, LeadershipTransfer: true},
		&kvv1.AppendEntriesRequest{Caller: caller, Term: term, LeaderCommitIndex: 1000},
		&kvv1.AppendEntriesRequest{Caller: caller, Term: term, Entries: []*kvv1.Entry{{Index: 1, Term: term, Data: []byte("unknown command")}}},
		&kvv1.RequestVoteRequest{Caller: caller, Term: math.MaxUint64, LeadershipTransfer: true},
		&kvv1.TimeoutNowRequest{Caller: caller},
		&kvv1.InstallSnapshotRequest{Part: &kvv1.InstallSnapshotRequest_Header{Header: header}},
	}
}

func row(name, incarnation string) *kvv1.Member {
	return &kvv1.Member{Name: name, Incarnation: incarnation, RaftAddress: "127.0.0.1:1", KvAddress: "127.0.0.1:2"}
}

func TestRaftPort(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		clusterID, _ := c.leader().Cluster()
		n1, n2, n4 := c.members[0], c.members[1], c.join("n4")
		admin := c.user("n2", &kvv1.Grants{Admin: true})
		processes := map[string]string{"n2": n2.process(t), "n4": n4.process(t)}

		// As long as n4 is a member, its messages are accepted, but only in its own name.
		open := n1.raft(t, n4.credentials(), n4.id()).with("kv-process", processes["n4"])
		outdated := raftMessages(n4.id(), 0)[:3]
		for _, req := range append(outdated, get("k")) {
			open.expect(req, nil)
		}
		for _, req := range append(raftMessages(n2.id(), 1000), &kvv1.JoinRequest{Member: row("n2", n2.incarnation()), ClusterId: clusterID}) {
			open.expect(req, kverr.ErrUnauthenticated)
		}
		stream, _, err := open.open(outdated[2])
		expect(t, err, nil)
		staleGet := &kvv1.GetRequest{Key: []byte("k"), Consistency: kvv1.Consistency_CONSISTENCY_STALE}
		forwarding, _, err := open.open(streamed(staleGet))
		expect(t, err, nil)
		openAdmin := n1.as(t, n4.credentials())
		openAdmin.expect(put("k"), nil)
		watch, change, err := openAdmin.open(&kvv1.WatchRequest{Key: []byte("idle")})
		expect(t, err, nil)
		c.remove(n4)

		part(t, "connections from before the removal", func(t *testing.T) {
			if err := exchange(stream, outdated[2]); !errors.Is(err, kverr.ErrUntrusted) {
				t.Errorf("a removed member must not append entries on a stream that it opened before: got %v", err)
			}
			if err := exchange(forwarding, streamed(put("k"))); !errors.Is(err, kverr.ErrUntrusted) {
				t.Errorf("a removed member must not forward writes on a stream that it opened before: got %v", err)
			}
			if err := receive(watch, change); !errors.Is(err, kverr.ErrUnauthenticated) {
				t.Errorf("the idle watch of a removed member must end: got %v", err)
			}
			expect(t, open.err(put("k")), kverr.ErrUntrusted)
			expect(t, openAdmin.err(put("k")), kverr.ErrUnauthenticated)
		})

		forged := forge(n4.ca(), n2.credentials())
		for name, attacker := range map[string]struct {
			own  *pki.Credentials
			id   string
			want error
		}{
			"no certificate":            {nil, n2.id(), kverr.ErrLostConnection},
			"foreign CA":                {reissue(foreignCA(), n2.credentials(), time.Now()), n2.id(), kverr.ErrLostConnection},
			"expired":                   {reissue(n4.ca(), n2.credentials(), time.Now().Add(-2*time.Hour)), n2.id(), kverr.ErrLostConnection},
			"admin":                     {admin, n2.id(), kverr.ErrLostConnection},
			"removed member":            {n4.credentials(), n4.id(), kverr.ErrUntrusted},
			"removed member as another": {n4.credentials(), n2.id(), kverr.ErrUnauthenticated},
			"forged name":               {forged, n2.id(), kverr.ErrUnauthenticated},
			"forged name and server ID": {forged, "n2@" + pki.Fingerprint(forged.Key.Public()), kverr.ErrUntrusted},
		} {
			claimed, incarnation, _ := strings.Cut(attacker.id, "@")
			self := row(claimed, incarnation)
			// Join is open to a node that is no member, so that it can learn of its removal. Later checks refuse it.
			wantAsNew, wantAsMember := attacker.want, attacker.want
			if errors.Is(attacker.want, kverr.ErrUntrusted) {
				wantAsNew, wantAsMember = kverr.ErrUnauthenticated, kverr.ErrMemberNotFound
			}
			if attacker.id == n4.id() {
				wantAsMember = kverr.ErrRemoved
			}
			part(t, name, func(t *testing.T) {
				c.unchanged(t, func() {
					for _, m := range c.members {
						conn := m.raft(t, attacker.own, attacker.id).with("kv-process", processes[claimed])
						for _, req := range append(raftMessages(attacker.id, 1000), &kvv1.RemovedRequest{Name: m.Name(), Incarnation: m.incarnation()}) {
							conn.expect(req, attacker.want)
						}
						for _, method := range methods() { // with those for forwarded calls
							if method.Name() != "Join" && (isRaft(method) || !method.IsStreamingServer() || method.IsStreamingClient()) {
								conn.expect(empty(method.Input()), attacker.want)
							}
						}
						conn.expect(&kvv1.JoinRequest{Member: self}, wantAsNew)
						conn.expect(&kvv1.JoinRequest{Member: self, ClusterId: clusterID}, wantAsMember)
					}
				})
			})
		}

		part(t, "token of the removed member", func(t *testing.T) {
			n1.as(t, nil).expect(enroll(n4.Config.Token, "n4", n4.credentials().Key), kverr.ErrInvalidToken)
		})
		// The warning about another cluster tells the operator to give up the data directory.
		part(t, "false warning", func(t *testing.T) {
			conn := connect(t, n1.RaftAddress(), n4.credentials()).with("kv-cluster", "other", "kv-to", "n1@0", "kv-from", n4.id())
			conn = conn.with("kv-process", processes["n4"], kvv1.ProtocolKey, fmt.Sprint(kvv1.ProtocolVersion))
			conn.expect(new(kvv1.JoinRequest), kverr.ErrClusterMismatch)
			if status := n1.admin(t).expect(new(kvv1.StatusRequest), nil).(*kvv1.StatusResponse); status.GetWantedBy() != "" {
				t.Error("a removed member has caused the warning")
			}
		})
	})
}

func TestMembershipChangesWhileDown(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		alice, down := c.user("alice", readWrite("app/")), c.follower()
		c.kill(down)
		c.snapshot()
		n4 := c.join("n4")
		n4.as(t, alice).expect(put("app/k"), nil)
		if events := n4.admin(t).expect(new(kvv1.EventsRequest), nil); !strings.Contains(fmt.Sprint(events), "KIND_SNAPSHOT_INSTALLED") {
			t.Errorf("n4 has joined without a snapshot: %v", events)
		}

		// The member that was down accepts a leader that it does not know.
		await(t, "n4 to lead", func() bool {
			_, _, _ = n4.admin(t).open(&kvv1.TransferLeadershipRequest{Name: "n4"})
			return c.leader() == n4
		})
		c.start(down)
		down.as(t, alice).expect(get("app/k"), nil)

		c.remove(down)
		c.start(down)
		await(t, "the removed member to stop", func() bool { return errors.Is(down.Err(), kverr.ErrRemoved) })
	})
}

// After a restart, members have the state of their snapshots until a new leader commits an entry.
func TestRemovalsSurviveRestart(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var blocked atomic.Bool // elections succeed, but nothing is committed
		c := newCluster(t, func(cfg *node.Config) {
			cfg.DialOptions = []grpc.DialOption{grpc.WithChainStreamInterceptor(
				func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
					if blocked.Load() {
						return nil, kverr.ErrUnreachable
					}
					return next(ctx, d, cc, method, opts...)
				})}
		})
		alice, mallory, n4 := c.user("alice", readWrite("app/")), c.user("mallory", &kvv1.Grants{Admin: true}), c.join("n4")
		c.snapshot()
		c.remove(n4)
		c.do(&kvv1.RemoveUserRequest{Name: "mallory"})
		all := c.members
		c.kill(all...)
		blocked.Store(true)
		c.start(all...)

		part(t, "member", func(t *testing.T) {
			for _, m := range all {
				m.raft(t, all[0].credentials(), all[0].id()).expect(new(kvv1.IdentifyRequest), nil)
				m.raft(t, n4.credentials(), n4.id()).expect(new(kvv1.IdentifyRequest), kverr.ErrUntrusted)
			}
		})
		part(t, "user", func(t *testing.T) {
			for _, req := range []proto.Message{new(kvv1.CreateTokenRequest), put("k"), streamed(put("k"))} {
				if _, _, err := c.leader().as(t, mallory).open(req); err == nil || kverr.From(err).Outcome != kverr.NotDone {
					t.Errorf("the leader has proposed a %T of a removed user: %v", req, err)
				}
			}
		})
		blocked.Store(false)
		c.catchUp()
		for _, m := range all {
			m.as(t, alice).expect(put("app/k"), nil)
			m.as(t, mallory).expect(put("app/k"), kverr.ErrUnauthenticated)
		}
	})
}
