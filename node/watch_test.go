package node_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// watch is a watch that a test reads message by message.
type watch struct {
	messages chan *kvv1.WatchResponse
	ended    chan error
}

// newWatch starts a watch. It returns the revision in the first message, to which the watch is complete.
func newWatch(ctx context.Context, t *testing.T, n *node.Node, req *kvv1.WatchRequest) (w *watch, complete uint64) {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	w = &watch{messages: make(chan *kvv1.WatchResponse), ended: make(chan error, 1)}
	over := make(chan struct{})
	go func() {
		defer close(over)
		w.ended <- each(api(t, n).Watch(ctx, req))(func(msg *kvv1.WatchResponse) error {
			select {
			case w.messages <- msg:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}()
	t.Cleanup(func() { cancel(); <-over })
	first := w.next(ctx, t)
	if len(first.GetChanges()) > 0 {
		t.Errorf("the first message has changes: %v", first)
	}
	return w, first.GetHeader().GetRevision()
}

func (w *watch) next(ctx context.Context, t *testing.T) *kvv1.WatchResponse {
	t.Helper()
	select {
	case msg := <-w.messages:
		return msg
	case err := <-w.ended:
		t.Fatalf("the watch has ended: %v", err)
	case <-ctx.Done():
		t.Fatal("timeout: no message")
	}
	return nil
}

// end waits for the end of the watch and returns its error.
func (w *watch) end(ctx context.Context, t *testing.T) error {
	t.Helper()
	for {
		select {
		case <-w.messages:
		case err := <-w.ended:
			return err
		case <-ctx.Done():
			t.Fatal("timeout: the watch did not end")
		}
	}
}

// read reads n changes and returns them as text, with the revision to which the watch is complete.
func (w *watch) read(ctx context.Context, t *testing.T, n int) (changes []string, complete uint64) {
	t.Helper()
	for len(changes) < n {
		msg := w.next(ctx, t)
		for _, c := range msg.GetChanges() {
			word := fmt.Sprintf("%d %s=%s", c.GetKv().GetModRevision(), c.GetKv().GetKey(), c.GetKv().GetValue())
			if c.GetKind() == kvv1.Change_KIND_DELETE {
				word = fmt.Sprintf("%d %s deleted", c.GetKv().GetModRevision(), c.GetKv().GetKey())
			}
			if c.GetPrev() != nil {
				word += fmt.Sprintf(" was %s", c.GetPrev().GetValue())
			}
			changes = append(changes, word)
		}
		complete = msg.GetHeader().GetRevision()
	}
	return changes, complete
}

func TestWatches(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		n := openNode(ctx, t, nil)
		put(ctx, t, n, "a", "1")
		all, complete := newWatch(ctx, t, n, &kvv1.WatchRequest{Prev: true})
		if complete != 2 {
			t.Errorf("a watch of future changes is complete to %d", complete)
		}
		one, _ := newWatch(ctx, t, n, &kvv1.WatchRequest{Key: []byte("b"), KeysOnly: true})
		past, complete := newWatch(ctx, t, n, &kvv1.WatchRequest{StartRevision: 1, NoDeletes: true, Range: &kvv1.Range{To: []byte("b")}})
		if complete != 0 {
			t.Errorf("a watch from the beginning is complete to %d", complete)
		}
		later, complete := newWatch(ctx, t, n, &kvv1.WatchRequest{StartRevision: 5})
		if complete != 4 {
			t.Errorf("a watch from 5 on is complete to %d", complete)
		}
		put(ctx, t, n, "a", "2")
		put(ctx, t, n, "b", "3")
		if _, err := api(t, n).Delete(ctx, &kvv1.DeleteRequest{Range: &kvv1.Range{From: []byte{0}}}); err != nil {
			t.Fatal(err)
		}
		put(ctx, t, n, "a", "5")
		for what, tt := range map[string]struct {
			w    *watch
			want []string
		}{
			"all":   {all, []string{"3 a=2 was 1", "4 b=3", "5 a deleted was 2", "5 b deleted was 3", "6 a=5"}},
			"one":   {one, []string{"4 b=", "5 b deleted"}},
			"past":  {past, []string{"2 a=1", "3 a=2", "6 a=5"}},
			"later": {later, []string{"5 a deleted", "5 b deleted", "6 a=5"}},
		} {
			if got, _ := tt.w.read(ctx, t, len(tt.want)); !slices.Equal(got, tt.want) {
				t.Errorf("%s: %q, want %q", what, got, tt.want)
			}
		}
		quiet, _ := newWatch(ctx, t, n, &kvv1.WatchRequest{Key: []byte("none"), ProgressMs: 100})
		put(ctx, t, n, "c", "6")
		for quiet.next(ctx, t).GetHeader().GetRevision() < 7 {
		}
		if _, err := api(t, n).Compact(ctx, &kvv1.CompactRequest{Revision: 6}); err != nil {
			t.Fatal(err)
		}
		status, err := api(t, n).Status(ctx, &kvv1.StatusRequest{})
		if err != nil || status.GetWatches() != 5 || status.GetOldestRevision() != 6 || status.GetHistoryChanges() != 2 {
			t.Errorf("status: %v, %v", status, err)
		}
		err = each(api(t, n).Watch(ctx, &kvv1.WatchRequest{StartRevision: 5}))(nil)
		if e := fails(t, "a watch of compacted changes", err, kverr.ErrCompacted); e.Revision != 6 {
			t.Errorf("the error has the oldest revision %d", e.Revision)
		}
	})
}

// A revision that is too large for one message is sent in several.
func TestWatchLargeTransaction(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		n := openNode(ctx, t, nil)
		var ops []*kvv1.RequestOp
		for i := range 3 {
			put := &kvv1.PutRequest{Key: fmt.Append(nil, "k", i), Value: make([]byte, 900<<10)}
			ops = append(ops, &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: put}})
		}
		if _, err := api(t, n).Txn(ctx, &kvv1.TxnRequest{Success: ops}); err != nil {
			t.Fatal(err)
		}
		put(ctx, t, n, "k", "")
		w, _ := newWatch(ctx, t, n, &kvv1.WatchRequest{StartRevision: 1})
		for i := range 3 {
			msg := w.next(ctx, t)
			whole := i == 2
			if msg.GetMore() == whole || !whole && (len(msg.GetChanges()) != 1 || msg.GetHeader().GetRevision() != 2) {
				t.Errorf("message %d has %d changes up to %d, more %v", i, len(msg.GetChanges()), msg.GetHeader().GetRevision(), msg.GetMore())
			}
		}
	})
}

// A client can continue a watch on another member, and later on the first one again, without missing or
// repeated changes.
func TestWatchAcrossRestarts(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c := newCluster(ctx, t, nil)
		leader := c.Leader()
		first := otherThan(c, leader)
		for _, name := range c.Names() {
			awaitReady(ctx, t, c.Node(name))
		}
		revision := uint64(1)
		write := func() (want string) {
			revision++
			value := fmt.Sprint("v", revision)
			if got := put(ctx, t, c.Node(leader), "k", value); got != revision {
				t.Fatalf("the put is revision %d, want %d", got, revision)
			}
			return fmt.Sprintf("%d k=%s", revision, value)
		}
		complete := uint64(0)
		check := func(name string, want ...string) (w *watch) {
			t.Helper()
			w, _ = newWatch(ctx, t, c.Node(name), &kvv1.WatchRequest{StartRevision: complete + 1})
			var got []string
			got, complete = w.read(ctx, t, len(want))
			if !slices.Equal(got, want) || complete != revision {
				t.Errorf("on %s: %q up to %d, want %q up to %d", name, got, complete, want, revision)
			}
			return w
		}
		w := check(first, write(), write())
		if err := c.Stop(ctx, first); err != nil {
			t.Fatal(err)
		}
		fails(t, "a watch on a node that stops", w.end(ctx, t), kverr.ErrStopping)
		check(leader, write(), write())
		missed := []string{write()}
		for range 20 { // the stopped member installs a snapshot instead of these entries
			if _, err := api(t, c.Node(leader)).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: make([]byte, 4<<10)}); err != nil {
				t.Fatal(err)
			}
			revision++
			missed = append(missed, fmt.Sprintf("%d k=%s", revision, make([]byte, 4<<10)))
		}
		if _, err := api(t, c.Node(leader)).Snapshot(ctx, &kvv1.SnapshotRequest{KeepEntries: 1}); err != nil {
			t.Fatal(err)
		}
		if err := c.Start(ctx, first); err != nil {
			t.Fatal(err)
		}
		await(ctx, t, "the node to be back", func() bool {
			_, err := api(t, c.Node(first)).Get(ctx, &kvv1.GetRequest{Key: []byte("k")})
			return err == nil
		})
		installed := func(e *kvv1.Event) bool { return e.GetKind() == kvv1.Event_KIND_SNAPSHOT_INSTALLED }
		if !hasEvent(ctx, t, c, first, installed) {
			t.Fatalf("%s has caught up without a snapshot", first)
		}
		check(first, missed...)
	})
}

// A node that stops ends its watches at once, with ErrStopping.
func TestWatchEndsWithNode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		n := openNode(ctx, t, nil)
		conn, err := grpc.NewClient("passthrough:///"+n.KVAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		stream, err := kvv1.NewKVClient(conn).Watch(ctx, &kvv1.WatchRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Recv(); err != nil {
			t.Fatal(err)
		}
		put(ctx, t, n, "k", "v")
		if msg, err := stream.Recv(); err != nil || len(msg.GetChanges()) != 1 {
			t.Errorf("got %v, %v", msg, err)
		}
		go n.Stop(ctx)
		_, err = stream.Recv()
		fails(t, "a watch on a node that stops", kverr.FromStatus(err), kverr.ErrStopping)
		<-n.Done()
	})
}

// A member without a leader sends no progress messages, so that clients watch another member.
func TestNoProgressWithoutLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c := newCluster(ctx, t, nil)
		name := otherThan(c, c.Leader())
		n := c.Node(name)
		awaitReady(ctx, t, n)
		w, _ := newWatch(ctx, t, n, &kvv1.WatchRequest{ProgressMs: 100})
		w.next(ctx, t) // progress
		inject(t, c, fault.Fault{Kind: fault.Isolate, Node: name})
		await(ctx, t, "the messages to stop", func() bool {
			select {
			case <-w.messages:
				return false
			case <-time.After(time.Second): // ten intervals
				return !n.SendsProgress()
			}
		})
		c.Heal()
		w.next(ctx, t)
	})
}
