package etcd_test

import (
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/client"
	"kv/client/backup"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

func (c etcdClient) renew(lease int64) error {
	s := must(c.LeaseKeepAlive(c.ctx))
	_ = s.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv has the error
	return errOf(s.Recv())
}

func TestWhoMayUseALease(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const migrated, ofAdmin = 7, 8
		ctx, n := testContext(t), newSecured(t)
		source := must(client.Dial(newCluster(t, 1).Addresses(), client.WithDialOptions(testsched.DialOption(t))))
		defer source.Close()
		must(source.GrantID(ctx, migrated, time.Hour))
		for _, key := range []string{"a/1", "a/2", "b/1"} {
			must(source.Put(ctx, key, nil, client.WithLease(migrated)))
		}
		must(backup.Migrate(ctx, source, n.admin, nil))
		must(n.admin.GrantID(ctx, ofAdmin, time.Hour))
		must(n.admin.Put(ctx, "a/3", nil, client.WithLease(ofAdmin)))

		both, denied := []string{"b/", "a/"}, rpctypes.ErrGRPCPermissionDenied
		var c etcdClient
		for _, user := range []struct {
			name      string
			grants    client.Grants
			use, keys error
		}{
			{"reader", client.Grants{Read: []string{""}}, denied, denied},
			{"first-keys", grantsOf("a/"), denied, denied},
			{"last-key", grantsOf("b/"), denied, denied},
			{"writer", client.Grants{Write: []string{""}}, nil, denied},
			{"holder", client.Grants{Read: both, Write: both}, nil, nil},
		} {
			c = connect(t, n.Node, n.addUser(user.name, user.grants))
			for lease, want := range map[int64][2]error{migrated: {user.use, user.keys}, ofAdmin: {denied, denied}} {
				ttl := must(c.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease}))
				expect(t, user.name+" reads the TTL", []any{ttl.GetGrantedTTL(), ttl.GetKeys()}, "[3600 []]")
				_, err := c.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease, Keys: true})
				expect(t, user.name+" reads the keys", err, want[1])
				expect(t, user.name+" renews", c.renew(lease), want[0])
				_, err = c.Put(ctx, &pb.PutRequest{Key: []byte("a/4"), Lease: lease})
				expect(t, user.name+" attaches", err, want[0])
				if want[0] != nil {
					_, err = c.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease})
					expect(t, user.name+" revokes", err, denied)
				}
			}
		}
		// An empty page would tell that no key follows, so a search could find the name of the last key.
		blind := connect(t, n.Node, n.addUser("blind", client.Grants{Read: []string{"a/"}, Write: both}))
		page := &kvv1.ListLeasesRequest{Lease: migrated, AfterKey: []byte("b/1")}
		_, err := kvv1.NewLeasesClient(blind.conn).ListLeases(ctx, page)
		expect(t, "the page after a hidden key", status.Code(err), codes.PermissionDenied)

		expect(t, "the holder revokes", errOf(c.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: migrated})), nil)
		_, err = kvv1.NewLeasesClient(c.conn).GrantLease(ctx, &kvv1.GrantLeaseRequest{TtlMs: 1000, Migrated: true})
		expect(t, "a user's migrated lease", status.Code(err), codes.PermissionDenied)
	})
}
