package etcd_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/connectivity"

	"kv/node/nodetest/testsched"
)

func TestWatchIDs(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, key := single(t), []byte("k")
		c.put("k", "1")
		must(c.Compact(c.ctx, &pb.CompactionRequest{Revision: c.put("k", "2")}))
		s := c.watch()
		next := func(what, want string) {
			t.Helper()
			r := s.next()
			expect(t, what, fmt.Sprint(r.GetWatchId(), r.GetCreated(), r.GetCanceled(), r.GetCompactRevision(), len(r.GetEvents())), want)
		}
		s.create(&pb.WatchCreateRequest{Key: key, WatchId: 1})
		next("a chosen ID", "1 true false 0 0")
		s.create(&pb.WatchCreateRequest{Key: key, WatchId: 1})
		next("the same ID", "-1 true true 0 0")
		s.create(&pb.WatchCreateRequest{Key: key, RangeEnd: []byte("a")})
		next("an empty range", "-1 true true 0 0")
		s.create(&pb.WatchCreateRequest{Key: key, StartRevision: 2})
		next("a compacted revision", "0 true false 0 0")
		next("its end", "0 false true 3 0")
		s.create(&pb.WatchCreateRequest{Key: key})
		next("the next free ID", "2 true false 0 0")
		must(0, s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: 1}}}))
		next("a cancellation", "1 false true 0 0")
		c.put("k", "3")
		next("the other watch", "2 false false 0 1")
		s.create(&pb.WatchCreateRequest{Key: key, ProgressNotify: true})
		s.next()
		expect(t, "the progress of a quiet watch", s.next().GetHeader().GetRevision(), 4)
	})
}

// Watches start in the past while clients write. At each progress message, every watch has exactly the events up to it.
func TestProgressIsExact(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := single(t)
		const writers, writes, watches = 4, 150, 8
		const last = 1 + writers*writes
		s, done := c.watch(), make(chan struct{})
		var running sync.WaitGroup
		defer running.Wait()
		defer close(done)
		for range writers {
			running.Go(func() {
				for range writes {
					c.put("k", strings.Repeat("v", 4<<10)) // the history has several pages
				}
			})
		}
		running.Go(func() {
			for i := 0; ; i++ {
				if i%20 == 0 && i/20 < watches {
					s.create(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 2})
				}
				select {
				case <-time.After(time.Millisecond):
					s.requestProgress()
				case <-done:
					return
				}
			}
		})
		seen := make(map[int64]int64) // the last revision by watch
		for !t.Failed() {
			r := s.next()
			if r.GetCreated() {
				seen[r.GetWatchId()] = 1
			}
			for _, event := range r.GetEvents() {
				seen[r.GetWatchId()]++
				expect(t, "the next event", event.GetKv().GetModRevision(), seen[r.GetWatchId()])
			}
			if r.GetWatchId() != -1 {
				continue
			}
			for _, revision := range seen {
				expect(t, "the progress", r.GetHeader().GetRevision(), revision)
			}
			if len(seen) == watches && r.GetHeader().GetRevision() == last {
				return
			}
		}
	})
}

// A client resumes after the last revision that it was told of, so it would never get an event below that.
func TestProgressNeverOvertakesAnEvent(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		s := c.watch().create(&pb.WatchCreateRequest{Key: []byte("k"), ProgressNotify: true})
		s.next()
		c.watchesLag.Store(true)
		written := c.put("k", "v")
		s.requestProgress()
		time.Sleep(3 * time.Second) // for the periodic notifications
		c.hub.Publish()
		for r := s.next(); len(r.GetEvents()) == 0; r = s.next() {
			if revision := r.GetHeader().GetRevision(); revision >= written || revision == 0 {
				t.Fatalf("progress to revision %d was reported before the event of revision %d", revision, written)
			}
		}
	})
}

// A put arrives while the member creates a watch.
func TestWatchHasEachEventAfterTheRevisionOfItsCreation(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		c.nextHeader <- func() { c.put("k", "meanwhile") }
		s := c.watch().create(&pb.WatchCreateRequest{Key: []byte("k")})
		created := s.next().GetHeader().GetRevision()
		c.put("k", "later")
		first := s.next().GetEvents()[0].GetKv().GetModRevision()
		expect(t, "the first event must follow the revision at which the watch was created", first, created+1)
	})
}

func TestLargeRevision(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := single(t)
		for _, key := range []string{"a", "b", "c"} {
			c.put(key, strings.Repeat("v", 700<<10))
		}
		deleted := must(c.DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("z")})).GetHeader().GetRevision()
		for fragment, responses := range map[bool][]string{false: {"3 false"}, true: {"1 true", "1 true", "1 false"}} {
			s := c.watch().create(&pb.WatchCreateRequest{RangeEnd: []byte{0}, StartRevision: deleted, PrevKv: true, Fragment: fragment})
			s.next()
			for _, want := range responses {
				r := s.next()
				expect(t, "events, and whether more follow", fmt.Sprint(len(r.GetEvents()), r.GetFragment()), want)
			}
		}
	})
}

// Each watch collects a whole revision before it sends it. A client that reads none of them loses its connection.
func TestMemoryOfLargeRevision(t *testing.T) {
	testsched.Long(t) // not parallel: it measures the whole process
	n := newCluster(t, 1).Node("n1")
	c, attacker := connect(t, n, nil), connect(t, n, nil)
	const keys, perTxn = 8000, 100
	for first := 0; first < keys; first += perTxn {
		txn := new(pb.TxnRequest)
		for i := first; i < first+perTxn; i++ {
			put := &pb.PutRequest{Key: fmt.Appendf(nil, "%01000d", i)}
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		must(c.Txn(c.ctx, txn))
	}
	all := &pb.WatchCreateRequest{Key: []byte("0"), RangeEnd: []byte("1"), PrevKv: true, Fragment: true}
	all.StartRevision = must(c.DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: all.Key, RangeEnd: all.RangeEnd})).GetHeader().GetRevision()
	var streams [64]watchStream
	for i := range streams {
		streams[i] = attacker.watch()
	}
	for _, s := range streams {
		s.create(all)
	}
	if !attacker.conn.WaitForStateChange(c.ctx, connectivity.Ready) {
		t.Fatal("the member keeps a gigabyte for one connection")
	}
	// The client now reads a gigabyte. On a busy machine that outlasts c.ctx, so each watch has its own minute.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stuck := time.AfterFunc(time.Minute, cancel)
	defer stuck.Stop()
	s := watchStream{must(c.Watch(ctx))}
	for range streams { // a client that reads its watches keeps its connection
		stuck.Reset(time.Minute)
		s.create(all)
		for events := 0; events < keys; {
			events += len(s.next().GetEvents())
		}
	}
}
