package etcd_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// advance makes the revision jump, as a restore does, and returns the new one.
func (c etcdClient) advance() int64 {
	for {
		resp, err := kvv1.NewKVClient(c.conn).Compact(c.ctx, &kvv1.CompactRequest{Revision: 21, Advance: true})
		if err == nil || !errors.Is(kverr.FromStatus(err), kverr.ErrUpgrading) {
			return int64(must(resp, err).GetHeader().GetRevision())
		}
		time.Sleep(10 * time.Millisecond) // until the leader has raised the cluster version
	}
}

// When the revision jumps, the watchers of all APIs end as compacted, also those that start in the future. None is told
// of progress before that.
func TestWatchersNoticeAJump(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster := newCluster(t, 2)
		follower, key := cluster.Node("n2"), []byte("k")
		c := connect(t, follower, nil)
		s := c.watch()
		for _, start := range []int64{0, 22, 1 << 50} {
			s.create(&pb.WatchCreateRequest{Key: key, StartRevision: start, ProgressNotify: true}).next()
		}
		own := must(kvv1.NewKVClient(c.conn).Watch(c.ctx, &kvv1.WatchRequest{Key: key, ProgressMs: 100}))
		must(own.Recv())
		json := web{t: t, base: "http://" + follower.KVAddress()}.expect("POST /v3/watch", `{"create_request":{"key":"aw=="}}`, 200, `"created":true`)

		revision := c.advance()
		s.requestProgress()
		for ended := 0; ended < 2; {
			r := s.next()
			if r.GetCanceled() {
				ended++
				expect(t, "the end of an etcd watch", fmt.Sprint(r.GetWatchId() < 2, r.GetCompactRevision()), fmt.Sprint(true, revision))
			} else {
				expect(t, "its progress", r.GetHeader().GetRevision(), 1)
			}
		}
		r, err := own.Recv()
		for ; err == nil; r, err = own.Recv() {
			expect(t, "the progress of a kv watch", r.GetHeader().GetRevision(), 1)
		}
		e := kverr.FromStatus(err)
		expect(t, "its end", fmt.Sprint(e.Reason, e.Revision), fmt.Sprint(kverr.ErrCompacted.Reason, revision))
		expect(t, "the end of a JSON watch", strings.Contains(must(json.ReadString('\n')), fmt.Sprintf(`"compact_revision":"%d"`, revision)), true)

		// A client reads again at the new revision, and continues after it.
		must(c.Range(c.ctx, &pb.RangeRequest{Key: key, Revision: revision}))
		again := c.watch().create(&pb.WatchCreateRequest{Key: key, StartRevision: revision + 1})
		again.next()
		c.put("k", "v")
		expect(t, "the next event", again.next().GetEvents()[0].GetKv().GetModRevision(), revision+1)
	})
}
