package auth_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/internal/pki"
	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const hourMs = 3_600_000

// validRequests returns a request for each RPC of the client port. Keys begin with app/.
func validRequests() map[string]proto.Message {
	key := []byte("app/k")
	all := map[string]proto.Message{
		"Put": put("app/k"), "Get": get("app/k"), "Stream": streamed(put("app/k")), "Txn": &kvv1.TxnRequest{Success: ops(put("app/k"))},
		"Delete": &kvv1.DeleteRequest{Key: key}, "History": &kvv1.HistoryRequest{Key: key}, "Watch": &kvv1.WatchRequest{Key: key},
		"List":   &kvv1.ListRequest{Range: between("app/", "app0")},
		"Revert": &kvv1.RevertRequest{Key: key, Revision: 1}, "Compact": &kvv1.CompactRequest{Revision: 1},
		"Erase":       &kvv1.EraseRequest{Key: key},
		"Differences": &kvv1.DifferencesRequest{Range: between("app/", "app0"), After: 1},
		"Changes":     &kvv1.ChangesRequest{Range: between("app/", "app0")},

		"GrantLease": &kvv1.GrantLeaseRequest{TtlMs: hourMs}, "RevokeLease": &kvv1.RevokeLeaseRequest{Lease: 1000},
		"KeepAliveLease": &kvv1.KeepAliveLeaseRequest{Lease: 1000}, "TransferLeadership": &kvv1.TransferLeadershipRequest{Name: "n9"},
	}
	for _, m := range methods() {
		if name := string(m.Name()); !isRaft(m) && all[name] == nil {
			all[name] = empty(m.Input())
		}
	}
	return all
}

func between(from, to string) *kvv1.Range { return &kvv1.Range{From: []byte(from), To: []byte(to)} }

func ops(req proto.Message) []*kvv1.RequestOp {
	op := new(kvv1.RequestOp)
	switch r := req.(type) {
	case *kvv1.PutRequest:
		op.Request = &kvv1.RequestOp_Put{Put: r}
	case *kvv1.GetRequest:
		op.Request = &kvv1.RequestOp_Get{Get: r}
	case *kvv1.DeleteRequest:
		op.Request = &kvv1.RequestOp_Delete{Delete: r}
	case *kvv1.ListRequest:
		op.Request = &kvv1.RequestOp_List{List: r}
	case *kvv1.TxnRequest:
		op.Request = &kvv1.RequestOp_Txn{Txn: r}
	}
	return []*kvv1.RequestOp{op}
}

// inBranches returns each request alone, in a branch that runs, in one that does not, and in a nested one.
func inBranches(requests ...proto.Message) (all []proto.Message) {
	for _, req := range requests {
		all = append(all, req, &kvv1.TxnRequest{Success: ops(req)}, &kvv1.TxnRequest{Failure: ops(req)},
			&kvv1.TxnRequest{Success: ops(&kvv1.TxnRequest{Failure: ops(req)})})
	}
	return all
}

func comparing(key []byte, r *kvv1.Range) *kvv1.TxnRequest {
	return &kvv1.TxnRequest{Compare: []*kvv1.Compare{{Key: key, Range: r, Field: kvv1.Compare_FIELD_VALUE, Relation: kvv1.Compare_RELATION_EQUAL}}}
}

func onRange(r *kvv1.Range) []proto.Message {
	return append(inBranches(&kvv1.ListRequest{Range: r}, &kvv1.ListRequest{Range: r, CountOnly: true}, &kvv1.DeleteRequest{Range: r}, comparing(nil, r)),
		&kvv1.WatchRequest{Range: r})
}

func writing(key string) []proto.Message {
	return inBranches(put(key), &kvv1.DeleteRequest{Key: []byte(key)})
}

// revealing returns the requests that show something about a key.
func revealing(key string) []proto.Message {
	k := []byte(key)
	return append(inBranches(get(key), comparing(k, nil), &kvv1.PutRequest{Key: k, Prev: true},
		&kvv1.PutRequest{Key: k, KeepValue: true}, &kvv1.PutRequest{Key: k, KeepLease: true}, &kvv1.DeleteRequest{Key: k, Prev: true}),
		&kvv1.HistoryRequest{Key: k}, &kvv1.WatchRequest{Key: k}, &kvv1.RevertRequest{Key: k, Revision: 1},
		&kvv1.DifferencesRequest{Range: between(key, key+"\x00"), After: 1},
		&kvv1.ChangesRequest{Range: between(key, key+"\x00")}, &kvv1.DeleteRequest{Key: k, IfModRevision: new(uint64)})
}

func TestGrants(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const quota = 64 << 10
		c := newCluster(t, func(cfg *node.Config) { cfg.QuotaBytes = quota })
		grants := readWrite("app/")
		grants.Read, grants.Write = append(grants.Read, []byte("read/")), append(grants.Write, []byte("write/"))
		alice, bob := c.user("alice", grants), c.user("bob", readWrite("app/"))
		c.do(put("other"))
		lease := c.follower().as(t, bob).expect(&kvv1.GrantLeaseRequest{TtlMs: hourMs}, nil).(*kvv1.GrantLeaseResponse).GetLease()
		attach := &kvv1.PutRequest{Key: []byte("app/leased"), Lease: lease}
		onLease := []proto.Message{attach, &kvv1.TxnRequest{Success: ops(attach)}, &kvv1.KeepAliveLeaseRequest{Lease: lease}, &kvv1.ListLeasesRequest{Lease: lease}}
		foreign := slices.Concat(revealing("other"), revealing("write/k"), writing("read/k"), writing("app0"), writing("ap"))

		// send tries each path: unary and on the stream, at the leader and through a follower.
		send := func(t *testing.T, own *pki.Credentials, want error, requests ...proto.Message) {
			t.Helper()
			for _, conn := range []conn{c.leader().as(t, own), c.follower().as(t, own)} {
				for _, req := range requests {
					conn.expect(req, want)
					conn.expect(streamed(req), want)
				}
			}
		}
		denied := func(t *testing.T, requests ...proto.Message) {
			c.unchanged(t, func() { send(t, alice, kverr.ErrPermissionDenied, requests...) })
		}

		part(t, "ranges", func(t *testing.T) {
			send(t, alice, nil, onRange(between("app/", "app0"))...)
			denied(t, new(kvv1.ListRequest), new(kvv1.WatchRequest))
			empty := between("", "")
			denied(t, inBranches(&kvv1.ListRequest{Range: empty}, comparing(nil, empty))...)
			send(t, alice, kverr.ErrInvalid, inBranches(&kvv1.DeleteRequest{Range: empty})...)
			for _, r := range [][2]string{
				{"app/", ""}, {"app0", "app1"}, {"ap", "aq"}, {"\x00", ""}, {"", "app0"}, {"app/k", "app0\x00"},
				{"app/", "read0"},
			} {
				denied(t, onRange(between(r[0], r[1]))...)
			}
			send(t, alice, nil, onRange(between("app/k", "app/k"))...)
			writeOnly := between("write/", "write0")
			send(t, alice, nil, &kvv1.DeleteRequest{Range: writeOnly})
			denied(t, inBranches(&kvv1.DeleteRequest{Range: writeOnly, Prev: true}, comparing(nil, writeOnly))...)
			key, own := []byte("other"), between("app/", "app0")
			send(t, alice, kverr.ErrInvalid, append(inBranches(&kvv1.DeleteRequest{Key: key, Range: own}, comparing(key, own)), &kvv1.WatchRequest{Key: key, Range: own})...)
		})
		part(t, "keys and transactions", func(t *testing.T) {
			send(t, alice, nil, slices.Concat(revealing("app/k"), writing("write/k"), inBranches(get("read/k")))...)
			denied(t, foreign...)
			denied(t, &kvv1.PutRequest{Key: []byte("write/k"), IfModRevision: new(uint64)})
		})
		part(t, "each write and each part of a transaction needs its grant", func(t *testing.T) {
			own, other := comparing([]byte("app/k"), nil), comparing([]byte("other"), nil)
			denied(t,
				&kvv1.RevertRequest{Key: []byte("read/k"), Revision: 1},
				&kvv1.TxnRequest{Compare: slices.Concat(own.Compare, other.Compare, own.Compare)},
				&kvv1.TxnRequest{Success: slices.Concat(ops(put("app/a")), ops(put("other")), ops(put("app/b")))})
		})
		part(t, "lease of another user", func(t *testing.T) {
			send(t, alice, kverr.ErrPermissionDenied, append(onLease, &kvv1.RevokeLeaseRequest{Lease: lease})...)
			send(t, bob, nil, onLease...)
			for own, want := range map[*pki.Credentials]bool{alice: false, bob: true} {
				got := c.follower().as(t, own).expect(new(kvv1.ListLeasesRequest), nil).(*kvv1.ListLeasesResponse).GetLeases()
				if len(got) > 0 != want {
					t.Errorf("%s sees the leases %v", own.Identity(), got)
				}
			}
		})
		part(t, "writes of two users that a follower forwards together", func(t *testing.T) {
			follower := c.follower()
			var running sync.WaitGroup
			for own, want := range map[*pki.Credentials]error{alice: kverr.ErrPermissionDenied, bob: nil} {
				conn := follower.as(t, own)
				for range 20 {
					running.Go(func() {
						if err := conn.err(attach); !errors.Is(err, want) { // only the leader knows the owner of the lease
							t.Errorf("%s: got error %v, want %v", own.Identity(), err, want)
						}
					})
				}
			}
			running.Wait()
		})
		part(t, "request ID of another user", func(t *testing.T) {
			revision := func(own *pki.Credentials, sequence uint64) uint64 {
				req := &kvv1.PutRequest{Key: []byte("app/once"), RequestId: &kvv1.RequestID{Session: 7, Sequence: sequence, Acknowledged: sequence}}
				return c.follower().as(t, own).expect(req, nil).(*kvv1.PutResponse).GetHeader().GetRevision()
			}
			first := revision(bob, 1)
			if revision(alice, 1) == first {
				t.Error("alice got the result of bob's request")
			}
			revision(alice, 9)
			if revision(bob, 1) != first {
				t.Error("bob's request was applied twice")
			}
		})
		part(t, "metadata of a forwarded call", func(t *testing.T) {
			users := c.leader().as(t, bob).expect(new(kvv1.ListUsersRequest), nil).(*kvv1.ListUsersResponse).GetUsers()
			if len(users) != 1 {
				t.Fatalf("bob sees the users %v", users)
			}
			for _, m := range c.members {
				m.as(t, alice).with("kv-user", fmt.Sprintf("bob@%x", users[0].GetId())).expect(attach, kverr.ErrPermissionDenied)
				m.as(t, alice).with("kv-forwarded", "1").expect(put("other"), kverr.ErrPermissionDenied)
			}
		})
		part(t, "open streams", func(t *testing.T) {
			carol := c.user("carol", readWrite("app/"))
			ends := func(change proto.Message, want error) {
				streams := make(map[grpc.ClientStream]proto.Message)
				for _, m := range c.members {
					for _, req := range []proto.Message{
						&kvv1.WatchRequest{Key: []byte("app/idle"), Consistency: kvv1.Consistency_CONSISTENCY_STALE},
						&kvv1.WatchRequest{Key: []byte("app/later"), Consistency: kvv1.Consistency_CONSISTENCY_STALE},
						streamed(&kvv1.GetRequest{Key: []byte("app/k"), Consistency: kvv1.Consistency_CONSISTENCY_STALE}),
					} {
						stream, resp, err := m.as(t, carol).open(req)
						expect(t, err, nil)
						streams[stream] = resp
					}
				}
				c.do(change)
				c.do(put("app/later"))
				for stream, resp := range streams {
					err := stream.RecvMsg(resp)
					if err == nil {
						t.Fatalf("a stream must end when its user's rights change, but has %v after %T", resp, change)
					}
					expect(t, kverr.FromStatus(err), want)
				}
			}
			ends(&kvv1.SetGrantsRequest{Name: "carol", Grants: readWrite("app")}, kverr.ErrGrantsChanged)
			ends(&kvv1.SetGrantsRequest{Name: "carol", Grants: readWrite("app/")}, kverr.ErrGrantsChanged)
			ends(&kvv1.RemoveUserRequest{Name: "carol"}, kverr.ErrUnauthenticated)
		})
		part(t, "quota exhausted", func(t *testing.T) {
			admin := c.leader().admin(t)
			for i, size := 0, quota; size > 0; i++ {
				if admin.err(&kvv1.PutRequest{Key: fmt.Append(nil, i), Value: make([]byte, size)}) != nil {
					size /= 2
				}
			}
			send(t, alice, kverr.ErrQuota, put("app/new"))
			send(t, alice, kverr.ErrPermissionDenied, slices.Concat(foreign, onLease)...)
		})
	})
}
