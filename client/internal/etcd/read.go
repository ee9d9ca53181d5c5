package etcd

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// etcd bounds an answer by its keys, not by its bytes. The first page fits into a message even with the largest
// values. Each further one aims at pageBytes.
const (
	firstPageKeys = 32
	mostPageKeys  = 4096
	pageGrowth    = 8
	pageBytes     = 4 << 20
)

// read makes one request for keys. An error about the revision says which ones there are.
func (s server) read(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	resp, err := s.rangeOf(ctx, q)
	return resp, s.explainRevision(ctx, err, q)
}

func (s server) rangeOf(ctx context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	if q.Serializable {
		return s.callLocal(ctx, s.kv().Range, q)
	}
	return s.call(ctx, s.kv().Range, q)
}

func (s server) get(ctx context.Context, r *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	resp, err := s.read(ctx, &pb.RangeRequest{Key: r.Key, Revision: signed(r.Revision), Serializable: isStale(r.Consistency)})
	if err != nil {
		return nil, err
	}
	return &kvv1.GetResponse{Header: s.headerAt(ctx, resp.Header, r.Revision), Kv: first(resp.Kvs), Freshness: unknownAge(isStale(r.Consistency))}, nil
}

// headerAt returns the header of a read at a revision; 0 is the newest. etcd's always has the newest.
func (s server) headerAt(ctx context.Context, h *pb.ResponseHeader, revision uint64) *kvv1.Header {
	out := s.header(ctx, h)
	out.Revision = cmp.Or(revision, out.Revision)
	return out
}

// list asks only for pages in ascending order of the keys. For any other order or a filter, etcd would load the
// whole range into its memory, whatever the limit is. So these are applied here, and empty pages show progress.
func (s server) list(ctx context.Context, r *kvv1.ListRequest, send sender) error {
	q := &pb.RangeRequest{Revision: signed(r.Revision), Serializable: isStale(r.Consistency), CountOnly: r.CountOnly,
		KeysOnly: r.KeysOnly && r.SortBy != kvv1.SortBy_SORT_BY_VALUE, Limit: firstPageKeys}
	q.Key, q.RangeEnd = spanOf(r.Range)
	if q.KeysOnly {
		q.Limit *= pageGrowth
	}
	sel := selection{ListRequest: r, left: signed(cmp.Or(r.Limit, 1<<62))}
	var h *kvv1.Header
	for {
		if sel.isPlain() {
			q.Limit = min(q.Limit, sel.left)
		}
		resp, err := s.read(ctx, q)
		if status.Code(err) == codes.ResourceExhausted && q.Limit > 1 { // the values have become much larger
			q.Limit = max(q.Limit/pageGrowth, 1)
			continue
		} else if err != nil {
			return err
		}
		page := new(kvv1.ListResponse)
		if h == nil {
			h, page.Freshness = s.headerAt(ctx, resp.Header, r.Revision), unknownAge(q.Serializable)
			q.Revision, q.Serializable = signed(h.Revision), true // this member has the revision
			if r.Count || r.CountOnly {
				page.Count = uint64(resp.Count)
			}
		}
		last := !resp.More || len(resp.Kvs) == 0
		page.Header, page.Kvs = h, sel.add(keyValues(resp.Kvs), last)
		page.More = sel.more
		if err := send(page); err != nil || last || sel.more && !sel.isSorted() {
			return err
		}
		q.Key = after(resp.Kvs[len(resp.Kvs)-1].Key)
		q.Limit = max(1, min(q.Limit*pageGrowth, mostPageKeys, int64(len(resp.Kvs))*pageBytes/int64(proto.Size(resp))))
	}
}

// selection applies the filters, the order and the limit of a list to keys that come in ascending order.
type selection struct {
	*kvv1.ListRequest
	left int64            // of the limit
	best []*kvv1.KeyValue // so far, if the list is sorted
	more bool             // than the limit
}

func (s *selection) isSorted() bool { return s.Reverse || s.SortBy > kvv1.SortBy_SORT_BY_KEY }

func (s *selection) isPlain() bool {
	return !s.isSorted() && s.MinModRevision|s.MaxModRevision|s.MinCreateRevision|s.MaxCreateRevision == 0
}

// add takes the next page, and returns the keys that can be sent.
func (s *selection) add(kvs []*kvv1.KeyValue, last bool) []*kvv1.KeyValue {
	within := func(n, least, most uint64) bool { return n >= least && (most == 0 || n <= most) }
	kvs = slices.DeleteFunc(kvs, func(kv *kvv1.KeyValue) bool {
		return !within(kv.ModRevision, s.MinModRevision, s.MaxModRevision) || !within(kv.CreateRevision, s.MinCreateRevision, s.MaxCreateRevision)
	})
	if !s.isSorted() {
		kvs = s.cut(kvs)
		s.left -= int64(len(kvs))
		s.more = s.more || s.left == 0 && !last && s.isPlain()
		return kvs
	}
	if s.best = append(s.best, kvs...); last || int64(len(s.best))/2 > s.left {
		slices.SortFunc(s.best, s.order)
		s.best = s.cut(s.best)
	}
	if !last {
		return nil
	}
	for _, kv := range s.best {
		if s.KeysOnly {
			kv.Value = nil
		}
	}
	return s.best
}

func (s *selection) cut(kvs []*kvv1.KeyValue) []*kvv1.KeyValue {
	if int64(len(kvs)) > s.left {
		kvs, s.more = slices.Delete(kvs, int(s.left), len(kvs)), true
	}
	return kvs
}

// order leaves keys that are equal by it in ascending order, also in reverse.
func (s *selection) order(a, b *kvv1.KeyValue) (c int) {
	byKey := bytes.Compare(a.Key, b.Key)
	switch s.SortBy {
	case kvv1.SortBy_SORT_BY_CREATE_REVISION:
		c = cmp.Compare(a.CreateRevision, b.CreateRevision)
	case kvv1.SortBy_SORT_BY_MOD_REVISION:
		c = cmp.Compare(a.ModRevision, b.ModRevision)
	case kvv1.SortBy_SORT_BY_VERSION:
		c = cmp.Compare(a.Version, b.Version)
	case kvv1.SortBy_SORT_BY_VALUE:
		c = bytes.Compare(a.Value, b.Value)
	default:
		c = byKey
	}
	if s.Reverse {
		c = -c
	}
	return cmp.Or(c, byKey)
}
