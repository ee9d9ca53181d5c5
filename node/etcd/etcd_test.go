package etcd_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"

	"kv/node/nodetest/testsched"
)

// Clients of a follower notice neither lost responses of the leader nor its death, and each write happens once.
func TestWritesSurviveTheLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var forwarded atomic.Int64
		loseResponses := func(ctx context.Context, method string, req, resp any, c *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			err := invoke(ctx, method, req, resp, c, opts...)
			if method == kvv1.KV_Put_FullMethodName && forwarded.Add(1)%5 == 0 {
				return status.Error(codes.Unavailable, "lost")
			}
			return err
		}
		loseAnswers := func(ctx context.Context, d *grpc.StreamDesc, c *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			s, err := open(ctx, d, c, method, opts...)
			if err == nil && method == kvv1.KV_Stream_FullMethodName {
				s = lossyStream{s, &forwarded}
			}
			return s, err
		}
		cluster := newCluster(t, 3, grpc.WithChainUnaryInterceptor(loseResponses), grpc.WithChainStreamInterceptor(loseAnswers))
		const clients, writes = 8, 30
		var running sync.WaitGroup
		for i := range clients {
			c, key := connect(t, cluster.Node(fmt.Sprint("n", 2+i%2)), nil), fmt.Sprint("k", i)
			running.Go(func() {
				for n := range writes {
					if c.put(key, "v"); i == 0 && n == writes/2 {
						must(0, cluster.Kill(c.ctx, "n1"))
					}
				}
				expect(t, "version", must(c.Range(c.ctx, &pb.RangeRequest{Key: []byte(key)})).GetKvs()[0].GetVersion(), writes)
			})
		}
		running.Wait()
		if forwarded.Load() < 5 {
			t.Error("no response was lost")
		}
	})
}

// lossyStream breaks in place of every fifth response.
type lossyStream struct {
	grpc.ClientStream
	responses *atomic.Int64
}

func (s lossyStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil && s.responses.Add(1)%5 == 0 {
		return status.Error(codes.Unavailable, "lost")
	}
	return err
}

func TestWithoutLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster := newCluster(t, 3)
		c := connect(t, cluster.Node("n3"), nil)
		c.put("k", "v")
		must(c.Range(c.ctx, &pb.RangeRequest{Key: []byte("k")}))
		strict := c
		strict.ctx = metadata.AppendToOutgoingContext(c.ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
		var watch watchStream
		for err := io.EOF; err != nil && c.ctx.Err() == nil; _, err = watch.Recv() { // it is refused during an election
			watch = strict.watch().create(&pb.WatchCreateRequest{Key: []byte("k")})
		}
		must(0, cluster.Kill(c.ctx, "n1"))
		must(0, cluster.Kill(c.ctx, "n2"))

		expect(t, "a watch that requires a leader", errOf(watch.Recv()), rpctypes.ErrGRPCNoLeader)
		expect(t, "a new one", errOf(strict.watch().Recv()), rpctypes.ErrGRPCNoLeader)
		expect(t, "a call that requires a leader", errOf(strict.Status(strict.ctx, new(pb.StatusRequest))), rpctypes.ErrGRPCNoLeader)
		expect(t, "a serializable read", must(c.Range(c.ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})).GetCount(), 1)
		expect(t, "the status", must(c.Status(c.ctx, new(pb.StatusRequest))).GetErrors(), "[etcdserver: no leader]")
		w := web{t: t, base: "http://" + cluster.Node("n3").KVAddress()}
		w.expect("GET /livez", "", 200, "ok")
		w.expect("GET /readyz?exclude=linearizable_read&verbose", "", 200, "[+]data_corruption ok")
		var slow sync.WaitGroup
		slow.Go(func() { w.expect("GET /readyz/linearizable_read", "", 503, "[-]linearizable_read failed: etcdserver:") })
		w.expect("GET /health", "", 503, `"health":"false"`)
		slow.Wait()
	})
}

func TestRevisionSurvivesRestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster := newCluster(t, 2)
		c := connect(t, cluster.Node("n1"), nil)
		for _, withSnapshot := range []bool{false, true} {
			if withSnapshot { // n1 then starts with a state that lacks only the last put
				must(kvv1.NewClusterClient(c.conn).Snapshot(c.ctx, new(kvv1.SnapshotRequest)))
			}
			revision := c.put("k", "v")
			for _, do := range []func(context.Context, string) error{cluster.Kill, cluster.Start} {
				must(0, do(c.ctx, "n1"))
				must(0, do(c.ctx, "n2"))
			}
			c = connect(t, cluster.Node("n1"), nil)
			header := must(c.Status(c.ctx, new(pb.StatusRequest))).GetHeader()
			expect(t, "the revision must not go back after a restart", header.GetRevision(), revision)
		}
	})
}

func TestMembers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster := newCluster(t, 3)
		c := connect(t, cluster.Node("n2"), nil)
		ids := make(map[string]uint64)
		for _, m := range must(c.MemberList(c.ctx, &pb.MemberListRequest{Linearizable: true})).GetMembers() {
			ids[m.GetName()] = m.GetID()
			expect(t, "the URLs", m.GetClientURLs(), []string{"http://" + cluster.Node(m.GetName()).KVAddress()})
		}
		expect(t, "the member that answers", must(c.Status(c.ctx, new(pb.StatusRequest))).GetHeader().GetMemberId(), ids["n2"])
		expect(t, "an unknown member", errOf(c.MemberRemove(c.ctx, &pb.MemberRemoveRequest{ID: 1})), rpctypes.ErrGRPCMemberNotFound)
		expect(t, "an unknown leader", errOf(c.MoveLeader(c.ctx, &pb.MoveLeaderRequest{TargetID: 1})), rpctypes.ErrGRPCBadLeaderTransferee)
	})
}

// More keys than a page of kv has.
func TestManyKeys(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := single(t)
		lease := must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 3600})).GetID()
		for i := range 25 {
			txn := new(pb.TxnRequest)
			for j := range 100 {
				put := &pb.PutRequest{Key: fmt.Append(nil, "k", i*100+j), Lease: lease}
				txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
			}
			must(c.Txn(c.ctx, txn))
		}
		describe := func(r *pb.RangeResponse) string {
			return fmt.Sprint(len(r.GetKvs()), r.GetCount(), r.GetMore(), r.GetHeader().GetRevision())
		}
		req := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), Limit: 2400}
		expect(t, "a range", describe(must(c.Range(c.ctx, req))), "2400 2500 true 26")
		stream := must(c.RangeStream(c.ctx, req))
		for _, want := range []string{"1000 0 false 0", "1000 0 false 0", "400 2500 true 26"} {
			expect(t, "a chunk", describe(must(stream.Recv()).GetRangeResponse()), want)
		}
		expect(t, "the end", errOf(stream.Recv()), io.EOF)
		expect(t, "the keys of the lease", len(must(c.LeaseTimeToLive(c.ctx, &pb.LeaseTimeToLiveRequest{ID: lease, Keys: true})).GetKeys()), 2500)
	})
}

func TestInvalidRequests(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, key := single(t), []byte("k")
		deep := new(pb.TxnRequest)
		for range 2000 {
			deep = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: deep}}}}
		}
		deeper := deep
		for range 4000 { // beyond the limit of the protobuf library
			deeper = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: deeper}}}}
		}
		expect(t, "a deeper transaction", errOf(c.Txn(c.ctx, deeper)), rpctypes.ErrGRPCTooManyOps)
		for want, got := range map[error]error{
			rpctypes.ErrGRPCEmptyKey:          errOf(c.DeleteRange(c.ctx, &pb.DeleteRangeRequest{RangeEnd: []byte{0}})),
			rpctypes.ErrGRPCInvalidSortOption: errOf(c.Range(c.ctx, &pb.RangeRequest{Key: key, SortOrder: 9})),
			rpctypes.ErrGRPCValueProvided:     errOf(c.Put(c.ctx, &pb.PutRequest{Key: key, Value: key, IgnoreValue: true})),
			rpctypes.ErrGRPCLeaseProvided:     errOf(c.Put(c.ctx, &pb.PutRequest{Key: key, Lease: 1, IgnoreLease: true})),
			rpctypes.ErrGRPCRequestTooLarge:   errOf(c.Put(c.ctx, &pb.PutRequest{Key: key, Value: make([]byte, 2<<20)})),
			rpctypes.ErrGRPCTooManyOps:        errOf(c.Txn(c.ctx, deep)),
			rpctypes.ErrGRPCKeyNotFound:       errOf(c.Txn(c.ctx, &pb.TxnRequest{Success: []*pb.RequestOp{{}}})),
			rpctypes.ErrGRPCLeaseTTLTooLarge:  errOf(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 1 << 40})),
		} {
			expect(t, "the error", got, want)
		}
	})
}

// A range that is too large for one response is refused, and its connection stays open.
func TestRangeTooLarge(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newCluster(t, 1).Node("n1")
		c := connect(t, n, nil)
		for i := range 350 {
			c.put(fmt.Sprintf("k%03d", i), strings.Repeat("v", 1536<<10))
		}
		watch := c.watch().create(&pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), PrevKv: true})
		watch.next()
		all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
		large := grpc.MaxCallRecvMsgSize(1 << 30)
		expect(t, "all keys", status.Code(errOf(c.Range(c.ctx, all, large))), codes.ResourceExhausted)
		web{t: t, base: "http://" + n.KVAddress()}.expect("POST /v3/kv/range", `{"key":"aw==","range_end":"bA==","limit":100}`, 429, "maximum of 128 MiB")
		all.Limit = 50
		expect(t, "a part", len(must(c.Range(c.ctx, all, large)).GetKvs()), 50)

		deleted := must(c.DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd})).GetHeader().GetRevision()
		end := watch.next()
		expect(t, "a watch of too large a revision", fmt.Sprint(end.GetCanceled(), end.GetCompactRevision(), end.GetCancelReason() != ""), fmt.Sprint(true, deleted+1, true))
	})
}

// Each method works or names a command of kv.
func TestEveryMethod(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := single(t)
		for _, method := range methods() {
			s := status.Convert(c.call(method))
			if s.Code() == codes.Internal || s.Code() == codes.Unimplemented && !strings.Contains(s.Message(), "`kv ") {
				t.Errorf("%s: %v", method, s)
			}
		}
	})
}

func methods() (all []string) {
	services := new(pb.RangeRequest).ProtoReflect().Descriptor().ParentFile().Services()
	for i := range services.Len() {
		for j := range services.Get(i).Methods().Len() {
			all = append(all, fmt.Sprintf("/%s/%s", services.Get(i).FullName(), services.Get(i).Methods().Get(j).Name()))
		}
	}
	return all
}

// call calls a method with an empty request.
func (c etcdClient) call(method string) error {
	if method == pb.Watch_Watch_FullMethodName {
		return errOf(c.watch().create(new(pb.WatchCreateRequest)).Recv())
	}
	return c.conn.Invoke(c.ctx, method, new(pb.StatusRequest), new(pb.StatusRequest))
}
