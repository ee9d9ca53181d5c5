package etcd

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/errgroup"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// After a compaction at revision C, etcd has the state at C and all changes after it. Of the changes at C, old
// releases lose the deletions. So the Revision of a refusal is C+1. Its text names C, as a member of kv does after the
// same compaction, because a person can still read at C.

const (
	// firstChange is the revision of the first write to a store.
	firstChange = 2
	// mostSearched bounds the revisions in which a history looks for deletions.
	mostSearched = 100_000
	// mostProbes is how many reads etcd allows in a transaction by default.
	mostProbes = 128
	// probesInFlight is the number of concurrent requests of a search, which hides the latency of the network.
	probesInFlight = 8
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
	resp, err := s.call(ctx, s.kv().Compact, &pb.CompactionRequest{Revision: probe.Revision})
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
			const text = "%s: the history begins at revision %d"
			return kverr.ErrCompacted.Withf(text, kverr.ErrCompacted.Text, oldest-1).WithRevision(uint64(oldest))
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
// nothing about earlier ones, so from there it searches for the last one that has it.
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
	searchFrom := max(oldest, at-mostSearched+1)
	page := func(more bool, changes ...*kvv1.Change) error {
		return send(&kvv1.HistoryResponse{Header: h, Changes: changes, OldestRevision: uint64(searchFrom), More: more, Freshness: unknownAge(stale)})
	}
	if err := page(false); err != nil {
		return err
	}
	search := search{server: s, key: r.Key, lowest: max(searchFrom-1, firstChange), perRequest: mostProbes}
	for sent := uint64(0); ; sent++ {
		c := &kvv1.Change{Kind: kvv1.Change_KIND_PUT, Kv: first(resp.Kvs)}
		if c.Kv == nil {
			present, err := search.lastBefore(ctx, at, func() error { return page(false) })
			if err != nil || present == 0 {
				return err
			}
			c.Kind, c.Kv = kvv1.Change_KIND_DELETE, &kvv1.KeyValue{Key: r.Key, ModRevision: uint64(present + 1)}
		}
		if r.Limit > 0 && sent == r.Limit {
			return page(true)
		}
		at = signed(c.Kv.ModRevision) - 1
		if err := page(false, c); err != nil || at < max(oldest-1, firstChange) {
			return err
		}
		if resp, err = s.read(ctx, &pb.RangeRequest{Key: r.Key, Revision: at, Serializable: true}); err != nil {
			return err
		}
	}
}

// search asks for one key at one revision after the other, which etcd answers from its index. A watch from an old
// revision would need fewer requests, but etcd serves it by loading all changes of all keys while its writes wait.
type search struct {
	server
	key        []byte
	lowest     int64 // revision to ask for
	perRequest int64 // revisions
}

// lastBefore returns the last revision before another at which the key exists, or 0. It calls progress between rounds.
func (s *search) lastBefore(ctx context.Context, absent int64, progress func() error) (int64, error) {
	for absent > s.lowest {
		var round errgroup.Group
		found, next := make([]int64, probesInFlight), absent
		for i := 0; i < probesInFlight && next > s.lowest; i++ {
			from, to := max(next-s.perRequest, s.lowest), next
			round.Go(func() (err error) {
				found[i], err = s.probe(ctx, from, to)
				return err
			})
			next = from
		}
		switch err := round.Wait(); {
		case s.perRequest > 1 && (is(err, rpctypes.ErrGRPCTooManyOps) || is(err, rpctypes.ErrGRPCRequestTooLarge)):
			s.perRequest /= 2
		case s.perRequest > 1 && is(err, rpctypes.ErrGRPCNoSpace): // a full etcd 3.4 refuses every transaction
			s.perRequest = 1
		case err != nil || slices.Max(found) > 0:
			return slices.Max(found), err
		default:
			absent = next
		}
		if err := progress(); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// probe returns the last revision r with from <= r < to at which the key exists, or 0. It makes one request.
func (s *search) probe(ctx context.Context, from, to int64) (int64, error) {
	at := func(revision int64) *pb.RangeRequest {
		return &pb.RangeRequest{Key: s.key, Revision: revision, CountOnly: true, Serializable: true}
	}
	if to == from+1 {
		resp, err := s.rangeOf(ctx, at(from))
		if resp.GetCount() == 0 {
			return 0, err
		}
		return from, nil
	}
	txn := new(pb.TxnRequest) // with only such reads, it does not go through the log
	for revision := from; revision < to; revision++ {
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: at(revision)}})
	}
	resp, err := s.callLocal(ctx, s.kv().Txn, txn)
	for i, answer := range slices.Backward(resp.GetResponses()) {
		if answer.GetResponseRange().GetCount() > 0 {
			return from + int64(i), nil
		}
	}
	return 0, err
}
