package etcd

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// After a compaction at revision C, etcd has the state at C and all changes after it. Of the changes at C, old
// releases lose the deletions. So in our terms the history begins at C+1.

const (
	// mostReplayed bounds the revisions in which a history looks for deletions. etcd reads all changes of all keys in
	// them, while its writes wait.
	mostReplayed = 100_000
	// replayPoll is how often a replay asks whether it is complete.
	replayPoll = 50 * time.Millisecond
	// replaySilence ends a replay if the server's answer to that cannot be trusted. etcd replays every 100 ms.
	replaySilence = time.Second
)

func (s server) compact(ctx context.Context, r *kvv1.CompactRequest) (*kvv1.CompactResponse, error) {
	switch {
	case r.Advance:
		return nil, kverr.ErrUnsupported.Withf("etcd cannot advance its revision")
	case r.Revision == 0:
		return nil, kverr.ErrInvalid.Withf("the revision must not be 0")
	}
	probe := &pb.RangeRequest{Key: []byte{0}, Revision: signed(r.Revision), CountOnly: true}
	now, err := s.read(aside(ctx), probe)
	if err != nil {
		return nil, err
	}
	if r.Revision == 1 { // nothing is before it
		return &kvv1.CompactResponse{Header: s.header(ctx, now.Header)}, nil
	}
	resp, err := call(ctx, s, s.kv().Compact, &pb.CompactionRequest{Revision: probe.Revision - 1})
	if err != nil {
		return nil, s.explainRevision(aside(ctx), err, probe)
	}
	return &kvv1.CompactResponse{Header: s.header(ctx, resp.Header)}, nil
}

// explainRevision adds to an error about the revision of a read which revisions there are, if it can find out.
func (s server) explainRevision(ctx context.Context, err error, q *pb.RangeRequest) error {
	switch {
	case is(err, rpctypes.ErrGRPCFutureRev):
		if now, err := s.rangeOf(ctx, &pb.RangeRequest{Key: q.Key, CountOnly: true, Serializable: true}); err == nil {
			return kverr.ErrFutureRevision.Withf("%s: the newest is %d", kverr.ErrFutureRevision.Text, now.GetHeader().GetRevision())
		}
	case is(err, rpctypes.ErrGRPCCompacted):
		if oldest, err := s.oldest(ctx, q.Key); err == nil {
			return kverr.ErrCompacted.Withf("%s: the history begins at revision %d", kverr.ErrCompacted.Text, oldest).WithRevision(uint64(oldest))
		}
	}
	return err
}

// oldest returns the oldest revision whose changes are kept. Only a watch that is refused says that. key is one that
// the user may read.
func (s server) oldest(ctx context.Context, key []byte) (int64, error) {
	_, err := s.rangeOf(ctx, &pb.RangeRequest{Key: key, Revision: 1, CountOnly: true, Serializable: true})
	if !is(err, rpctypes.ErrGRPCCompacted) {
		return 1, err
	}
	w, err := s.openWatch(ctx, &pb.WatchCreateRequest{Key: key, StartRevision: 1})
	if err != nil {
		return 0, err
	}
	defer w.close()
	for resp := range w.responses {
		if resp.CompactRevision > 0 {
			return resp.CompactRevision + 1, nil
		}
	}
	return 0, w.err
}

// history reads each version of a key at the revision before the next one. A revision at which the key is absent says
// nothing about earlier ones, so from there it replays the changes.
func (s server) history(ctx context.Context, r *kvv1.HistoryRequest, send sender) error {
	stale := isStale(r.Consistency)
	resp, err := s.read(ctx, &pb.RangeRequest{Key: r.Key, Serializable: stale})
	if err != nil {
		return err
	}
	h := s.header(ctx, resp.Header)
	oldest, err := s.oldest(ctx, r.Key)
	if err != nil {
		return err
	}
	at := signed(h.Revision)
	replayFrom := max(oldest, at-mostReplayed+1)
	page := func(changes []*kvv1.Change, more bool) error {
		return send(&kvv1.HistoryResponse{Header: h, Changes: changes, OldestRevision: uint64(replayFrom), More: more, Freshness: unknownAge(stale)})
	}
	if err := page(nil, false); err != nil {
		return err
	}
	for sent := uint64(0); ; {
		var changes []*kvv1.Change
		switch kv := first(resp.Kvs); {
		case kv != nil:
			changes, at = []*kvv1.Change{{Kind: kvv1.Change_KIND_PUT, Kv: kv}}, signed(kv.ModRevision)-1
		case at < max(replayFrom, 2): // the first change is at revision 2
			return nil
		default:
			if changes, err = s.replay(ctx, r.Key, replayFrom, at, r.Limit); err != nil {
				return err
			}
			at = replayFrom - 1
		}
		if sent += uint64(len(changes)); r.Limit > 0 && sent > r.Limit {
			return page(changes[:uint64(len(changes))-(sent-r.Limit)], true)
		}
		if err := page(changes, false); err != nil || at < max(oldest-1, 2) {
			return err
		}
		if resp, err = s.read(ctx, &pb.RangeRequest{Key: r.Key, Revision: at, Serializable: true}); err != nil {
			return err
		}
	}
}

// replay returns the changes of a key between two revisions, newest first. With a limit it returns one more at most.
func (s server) replay(ctx context.Context, key []byte, from, to int64, limit uint64) (changes []*kvv1.Change, err error) {
	w, err := s.openWatch(ctx, &pb.WatchCreateRequest{Key: key, StartRevision: from})
	if err != nil {
		return nil, err
	}
	defer w.close()
	defer func() { slices.Reverse(changes) }()
	for poll, heard := time.Tick(replayPoll), time.Now(); ; {
		select {
		case <-poll:
			w.askProgress()
			if !w.exact && time.Since(heard) > replaySilence {
				return changes, nil
			}
		case resp, ok := <-w.responses:
			if !ok {
				return nil, w.err
			} else if err := ended(resp, from); err != nil {
				return nil, err
			} else if len(resp.Events) == 0 && resp.GetHeader().GetRevision() >= to && w.exact {
				return changes, nil
			}
			for _, e := range resp.Events {
				if heard = time.Now(); e.GetKv().GetModRevision() > to {
					return changes, nil
				}
				if changes = append(changes, change(e)); limit > 0 && uint64(len(changes))-1 > limit {
					changes = changes[1:]
				}
			}
		}
	}
}
