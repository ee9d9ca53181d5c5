package etcd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// watcher is a stream with one watch.
type watcher struct {
	stream    pb.Watch_WatchClient
	close     context.CancelFunc
	responses chan *pb.WatchResponse // closed when the stream has ended
	err       error                  // why; set before that
	// exact: a response without events comes after all events up to its revision.
	exact bool
}

// exactProgress reports whether a version of etcd answers a request for progress only after the events.
func exactProgress(version string) bool {
	v := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]) // an unknown version stays 0
	return slices.Compare(v, []int{3, 5, 13}) >= 0 || v[0] == 3 && v[1] == 4 && v[2] >= 31
}

// openWatch returns when etcd has created a watch.
func (s server) openWatch(ctx context.Context, create *pb.WatchCreateRequest) (*watcher, error) {
	w := &watcher{responses: make(chan *pb.WatchResponse), exact: exactProgress(s.all.state(s.address).status.GetVersion())}
	ctx, w.close = context.WithCancel(ctx)
	err := s.authenticated(ctx, func(ctx context.Context) (err error) {
		if w.stream, err = pb.NewWatchClient(s.conn).Watch(ctx); err != nil {
			return err
		}
		_ = w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}) // Recv has the error
		created, err := w.stream.Recv()
		return cmp.Or(err, ended(created, create.StartRevision))
	})
	if err != nil {
		w.close()
		return nil, err
	}
	go func() {
		defer close(w.responses)
		for w.err == nil {
			var resp *pb.WatchResponse
			if resp, w.err = w.stream.Recv(); w.err == nil {
				select {
				case w.responses <- resp:
				case <-ctx.Done():
					w.err = ctx.Err()
				}
			}
		}
	}()
	return w, nil
}

func (w *watcher) askProgress() {
	if w.exact {
		_ = w.stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: new(pb.WatchProgressRequest)}}) // Recv has the error
	}
}

// ended returns why a response ends a watch that has come up to the revision before next, or nil.
func ended(resp *pb.WatchResponse, next int64) error {
	switch oldest := resp.GetCompactRevision() + 1; {
	case oldest > 1:
		const text = "revision %d was compacted: the history begins at revision %d"
		return kverr.ErrCompacted.Withf(text, next, oldest-1).WithRevision(uint64(oldest))
	case resp.GetCanceled():
		return status.Error(codes.InvalidArgument, cmp.Or(resp.GetCancelReason(), "etcd has canceled the watch"))
	}
	return nil
}

// watch makes up the pulse that the client expects, which etcd does not have. A member ends the watch when it has lost
// its leader, and gRPC's pings notice one that hangs.
func (s server) watch(ctx context.Context, r *kvv1.WatchRequest, send sender) error {
	create := &pb.WatchCreateRequest{PrevKv: r.Prev, Fragment: true}
	if create.Key = r.Key; len(r.Key) == 0 {
		create.Key, create.RangeEnd = spanOf(r.Range)
	}
	if r.NoPuts {
		create.Filters = append(create.Filters, pb.WatchCreateRequest_NOPUT)
	}
	if r.NoDeletes {
		create.Filters = append(create.Filters, pb.WatchCreateRequest_NODELETE)
	}
	now, err := s.read(ctx, &pb.RangeRequest{Key: create.Key, CountOnly: true, Serializable: isStale(r.Consistency) || r.StartRevision > 0})
	if err != nil {
		return err
	}
	if !isStale(r.Consistency) {
		ctx = requireLeader(ctx)
	}
	create.StartRevision = cmp.Or(signed(r.StartRevision), now.GetHeader().GetRevision()+1)
	w, err := s.openWatch(ctx, create)
	if err != nil {
		return err
	}
	defer w.close()
	isBehind := s.probeLag(ctx, create.Key)
	done, pulse := create.StartRevision-1, time.Tick(time.Duration(r.ProgressMs)*time.Millisecond)
	for h, out := now.Header, new(kvv1.WatchResponse); ; {
		if out != nil {
			if out.Header = s.header(ctx, h); len(out.Changes) == 0 {
				out.Header.Revision = uint64(done)
			} else {
				out.Header.Revision = out.Changes[len(out.Changes)-1].GetKv().GetModRevision()
			}
			out.Behind = isBehind()
			if err := send(out); err != nil {
				return err
			}
		}
		select {
		case <-pulse:
			w.askProgress()
			out = new(kvv1.WatchResponse)
		case resp, ok := <-w.responses:
			if !ok {
				return w.err
			} else if err := ended(resp, done+1); err != nil {
				return err
			}
			h, out = resp.Header, changesOf(resp, r.KeysOnly)
			done = max(done, completeUpTo(resp))
		}
	}
}

// changesOf returns the events of a response; nil if it has none.
func changesOf(resp *pb.WatchResponse, keysOnly bool) *kvv1.WatchResponse {
	if len(resp.Events) == 0 {
		return nil
	}
	out := &kvv1.WatchResponse{More: resp.Fragment}
	for _, e := range resp.Events {
		c := change(e)
		for _, kv := range []*kvv1.KeyValue{c.Kv, c.Prev} {
			if keysOnly && kv != nil {
				kv.Value = nil
			}
		}
		out.Changes = append(out.Changes, c)
	}
	return out
}

// completeUpTo returns the revision up to which a response has delivered all events. The header of one with events may
// be ahead of those that are still to come.
func completeUpTo(resp *pb.WatchResponse) int64 {
	if len(resp.Events) == 0 {
		return resp.GetHeader().GetRevision()
	}
	last := resp.Events[len(resp.Events)-1].GetKv().GetModRevision()
	if resp.Fragment {
		return last - 1
	}
	return last
}
