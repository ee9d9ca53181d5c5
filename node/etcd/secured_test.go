package etcd_test

import (
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/node"
	"kv/node/etcd/internal/lockpb"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The clients verify the server in the standard way, by its address.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	log := must(os.Create(filepath.Join(t.TempDir(), "log")))
	defer log.Close()
	cluster := newSecured(t, func(cfg *node.Config) { cfg.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	n, admin, user := cluster.Node, cluster.admin, cluster.addUser("app", grantsOf("app/"))
	defer n.Kill() // before its log is closed
	anonymous := &tls.Config{RootCAs: user.RootCAs}

	web{t: t, base: "https://" + n.KVAddress(), security: anonymous}.expect("GET /health", "", 401, "certificate")
	if text := string(must(os.ReadFile(log.Name()))); !strings.Contains(text, `method="GET /health"`) {
		t.Errorf("the refusal is not in the log:\n%s", text)
	}
	stranger := connect(t, n, anonymous)
	for _, method := range methods() {
		expect(t, method, status.Code(stranger.call(method)), codes.Unauthenticated)
	}
	w := web{t: t, base: "https://" + n.KVAddress(), security: user}
	w.expect("POST /v3/kv/put", `{"key":"YXBwL2E="}`, 200, "revision")
	w.expect("POST /v3/kv/put", `{"key":"aw=="}`, 403, "etcdserver: permission denied")

	c, own, open := connect(t, n, user), []byte("app/"), []byte{0}
	lease := int64(must(admin.Grant(ctx, time.Hour)).ID)
	nested := &pb.TxnRequest{Compare: []*pb.Compare{{Key: own, RangeEnd: open}}}
	self := must(c.Status(ctx, new(pb.StatusRequest))).GetHeader().GetMemberId()
	for what, err := range map[string]error{
		"an open range":   errOf(c.Range(ctx, &pb.RangeRequest{Key: own, RangeEnd: open, CountOnly: true})),
		"its stream":      errOf(must(c.RangeStream(ctx, &pb.RangeRequest{Key: own, RangeEnd: open})).Recv()),
		"its deletion":    errOf(c.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: own, RangeEnd: open})),
		"a nested one":    errOf(c.Txn(ctx, &pb.TxnRequest{Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: nested}}}})),
		"a foreign lease": errOf(c.Put(ctx, &pb.PutRequest{Key: own, Lease: lease})),
		"its keys":        errOf(c.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease, Keys: true})),
		"a foreign lock":  <-c.lock(ctx, "other", 0),
		"its election":    c.conn.Invoke(ctx, "/v3electionpb.Election/Leader", &lockpb.LeaderRequest{Name: []byte("other")}, new(lockpb.LeaderResponse)),
		"a compaction":    errOf(c.Compact(ctx, &pb.CompactionRequest{Revision: 2})),
		"a hash":          errOf(c.HashKV(ctx, new(pb.HashKVRequest))),
		"a removal":       errOf(c.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: self})),
	} {
		expect(t, what, err, rpctypes.ErrGRPCPermissionDenied)
	}

	expect(t, "a password", errOf(pb.NewAuthClient(c.conn).Authenticate(ctx, new(pb.AuthenticateRequest))), rpctypes.ErrGRPCAuthNotEnabled)
	expect(t, "a stranger's lock", status.Code(<-stranger.lock(ctx, "app/l", 0)), codes.Unauthenticated)
	expect(t, "an own lock", <-c.lock(ctx, "app/l", 0), nil)
	waiting := c.lock(ctx, "app/l", 0)
	for must(c.Range(ctx, &pb.RangeRequest{Key: []byte("app/l/"), RangeEnd: []byte("app/l0")})).GetCount() < 2 {
		time.Sleep(time.Millisecond)
	}

	s := c.watch()
	expect(t, "an open watch", s.create(&pb.WatchCreateRequest{Key: own, RangeEnd: open}).next().GetCancelReason(), rpctypes.ErrGRPCPermissionDenied)
	s.create(&pb.WatchCreateRequest{Key: own, RangeEnd: []byte("app0")}).next()
	c.put("app/a", "1")
	expect(t, "events", len(s.next().GetEvents()), 1)
	must(0, admin.RemoveUser(ctx, "app"))
	must(admin.Put(ctx, "app/a", nil))
	expect(t, "the watch of a removed user", status.Code(errOf(s.Recv())), codes.Unauthenticated)
	expect(t, "the lock that the user waits for", status.Code(<-waiting), codes.Unauthenticated)
}

// A member looks for the streams of revoked users only five times a second. Here the next write comes before that.
func TestWatchSendsNothingAfterARevocation(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, n := testContext(t), newSecured(t)
		for user, revoke := range map[string]func(string) error{
			"removed":    func(user string) error { return n.admin.RemoveUser(ctx, user) },
			"restricted": func(user string) error { return n.admin.SetGrants(ctx, user, grantsOf("other/")) },
		} {
			c := connect(t, n.Node, n.addUser(user, grantsOf("app/")))
			ofEtcd := c.watch().create(&pb.WatchCreateRequest{Key: []byte("app/k")})
			expect(t, "the watch is refused", ofEtcd.next().GetCanceled(), false)
			ofKV := must(kvv1.NewKVClient(c.conn).Watch(ctx, &kvv1.WatchRequest{Key: []byte("app/k")}))
			must(ofKV.Recv())

			must(0, revoke(user))
			must(n.admin.Put(ctx, "app/k", []byte("secret")))
			for api, err := range map[string]error{"etcd": errOf(ofEtcd.Recv()), "kv": errOf(ofKV.Recv())} {
				if err == nil {
					t.Errorf("%s's API has sent the %s user an event from after the revocation", api, user)
				}
			}
			expect(t, "the watches must end by themselves", ctx.Err(), nil)
		}
	})
}
