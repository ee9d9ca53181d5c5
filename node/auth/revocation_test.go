package auth_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// moment is long enough for a request to get as far as it can, and too short for an election.
const moment = 10 * time.Millisecond

// heldDisk lets a test hold up the syncs of one member, which then applies nothing.
type heldDisk struct {
	member string
	held   atomic.Bool
}

func (d *heldDisk) install(cfg *node.Config) {
	if cfg.Name != d.member {
		return
	}
	cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
		for op.Kind == storage.Sync && d.held.Load() {
			time.Sleep(time.Millisecond)
		}
		return nil
	})
}

// during holds the disk while do runs, and a moment longer.
func (d *heldDisk) during(do func()) {
	d.held.Store(true)
	defer d.held.Store(false)
	do()
	time.Sleep(moment)
}

// n1 and n3 commit the removal of alice, and a new user gets her name. n2 has applied none of that when it admits the
// requests of the first alice.
func TestLaggingFollowerServesNoRemovedUser(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		disk := &heldDisk{member: "n2"}
		c := newCluster(t, disk.install)
		admin, alice := c.members[0].admin(t), c.members[1].as(t, c.user("alice", readWrite("app/")))
		alice.expect(get("app/k"), nil)
		valid, read := validRequests(), &kvv1.TxnRequest{Success: ops(get("app/k"))}
		requests := []proto.Message{read, streamed(read), streamed(valid["Get"])}
		for _, method := range []string{"Get", "List", "History", "Watch", "Put", "Delete", "Txn", "GrantLease"} {
			requests = append(requests, valid[method])
		}

		var calls sync.WaitGroup
		disk.during(func() {
			admin.expect(&kvv1.RemoveUserRequest{Name: "alice"}, nil)
			admin.expect(&kvv1.AddUserRequest{Name: "alice", Grants: readWrite("app/")}, nil)
			admin.expect(put("app/k"), nil)
			for _, req := range requests {
				calls.Go(func() {
					if _, _, err := alice.open(req); !errors.Is(err, kverr.ErrUnauthenticated) {
						t.Errorf("a removed user must be refused, but %T{%v} has the error %v", req, req, err)
					}
				})
			}
		})
		calls.Wait()
	})
}

// aloneWithAlice starts a cluster of one member. alice may read and write app/.
func aloneWithAlice(t *testing.T, tune func(*node.Config)) (admin, alice conn) {
	c := &cluster{t: t, tune: tune}
	n1 := c.open("n1", "")
	c.do(&kvv1.AddUserRequest{Name: "alice", Grants: readWrite("app/")})
	return n1.admin(t), n1.as(t, testcluster.Login(t, []string{n1.KVAddress()}, c.token("alice")).Credentials)
}

// Requests with large ranges wait for each other. alice loses her grants while her deletion waits behind such requests.
func TestWaitingWriteIsRefusedAfterARevocation(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		disk := &heldDisk{member: "n1"}
		admin, alice := aloneWithAlice(t, disk.install)
		fill, all := new(kvv1.TxnRequest), between("app/", "app0")
		for i := range 128 {
			fill.Success = append(fill.Success, ops(put(fmt.Sprint("app/", i)))...)
		}
		alice.expect(fill, nil)

		var calls sync.WaitGroup
		start := func(from conn, req proto.Message, want error) {
			calls.Go(func() {
				if _, _, err := from.open(req); !errors.Is(err, want) {
					t.Errorf("%T: got error %v, want %v", req, err, want)
				}
			})
		}
		disk.during(func() {
			start(admin, &kvv1.SetGrantsRequest{Name: "alice"}, nil)
			time.Sleep(moment)
			for range 64 { // each counts as 4 MiB of bounds.Scans
				start(admin, &kvv1.TxnRequest{Failure: ops(&kvv1.DeleteRequest{Range: all})}, nil)
			}
			time.Sleep(moment)
			start(alice, &kvv1.DeleteRequest{Range: all}, kverr.ErrGrantsChanged)
		})
		calls.Wait()
		if admin.expect(get("app/0"), nil).(*kvv1.GetResponse).GetKv() == nil {
			t.Error("a deletion was proposed after its user had lost the grant")
		}
	})
}
