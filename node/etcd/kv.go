package etcd

import (
	"context"
	"errors"
	"slices"

	"github.com/cenkalti/backoff/v7"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Range implements pb.KVServer.
func (a *api) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if isGet(r) {
		req := &kvv1.GetRequest{Key: r.GetKey(), Consistency: a.consistency(ctx, r)}
		resp, err := a.call(ctx, kvv1.KVServer.Get, req)
		return getResponse(resp, a.header(resp.GetHeader())), err
	}
	var pages [][]*mvccpb.KeyValue
	response := newCollector(ctx, rangeAdvice)
	collect := func(page []*mvccpb.KeyValue) error {
		pages = append(pages, page)
		return response.add(memoryOf(page...), sizeOf(page...))
	}
	last, err := a.list(ctx, r, collect)
	if err == nil {
		err = collect(last.Kvs)
		last.Kvs = slices.Concat(pages...)
	}
	return last, err
}

// RangeStream implements pb.KVServer.
func (a *api) RangeStream(r *pb.RangeRequest, to pb.KV_RangeStreamServer) error {
	switch order := r.GetSortOrder(); {
	case order == pb.RangeRequest_DESCEND || order == pb.RangeRequest_ASCEND && r.GetSortTarget() != pb.RangeRequest_KEY:
		return status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	case hasFilters(r):
		return status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
	}
	last, err := a.list(to.Context(), r, func(page []*mvccpb.KeyValue) error {
		return to.Send(&pb.RangeStreamResponse{RangeResponse: &pb.RangeResponse{Kvs: page}})
	})
	if err != nil {
		return err
	}
	return to.Send(&pb.RangeStreamResponse{RangeResponse: last})
}

// list passes all pages of a range but the last to send. It returns the last one, with the header and the count.
func (a *api) list(ctx context.Context, r *pb.RangeRequest, send func([]*mvccpb.KeyValue) error) (*pb.RangeResponse, error) {
	req, err := listRequest(r)
	if err != nil {
		return nil, err
	}
	req.Consistency = a.consistency(ctx, r)
	ctx, liftTimeout, release := withLiftableTimeout(ctx)
	defer release()
	var last *pb.RangeResponse
	receive := func(page *kvv1.ListResponse) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if last == nil {
			liftTimeout()
			last = listResponse(page, a.header(page.GetHeader()))
			return a.checkPast(req.GetRevision(), last.Header)
		}
		previous := last.Kvs
		last.Kvs, last.More = keyValues(page.GetKvs()), page.GetMore()
		return send(previous)
	}
	return a.retry(ctx, func() (*pb.RangeResponse, error) {
		err := a.Server.DoStream(ctx, kvv1.KVServer.List, req, receive)
		if err != nil && ctx.Err() != nil && kverr.From(err).Is(kverr.ErrCanceled) {
			err = context.Cause(ctx)
		}
		if err != nil && last != nil { // pages cannot be taken back
			return nil, backoff.Permanent(err)
		}
		return last, err
	})
}

func (a *api) consistency(ctx context.Context, r *pb.RangeRequest) kvv1.Consistency {
	if !r.GetSerializable() {
		return kvv1.Consistency_CONSISTENCY_LINEARIZABLE
	}
	a.awaitOwnWrites(ctx)
	return kvv1.Consistency_CONSISTENCY_STALE
}

// checkPast follows a read at a revision; 0 is the current one. Unlike kv, etcd refuses the revision right before
// the compacted one, and puts the current revision into the header.
func (a *api) checkPast(revision uint64, h *pb.ResponseHeader) error {
	if revision == 0 {
		return nil
	}
	m, err := a.Member()
	if err != nil {
		return err
	}
	now := m.Machine.Stats()
	if revision < now.Oldest {
		return kverr.ErrCompacted
	}
	h.Revision = int64(now.Revision)
	return nil
}

// Put implements pb.KVServer.
func (a *api) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	req, err := putRequest(r)
	if err != nil {
		return nil, err
	}
	resp, err := a.write(ctx, kvv1.KVServer.Put, req, &req.RequestId)
	return putResponse(resp, a.header(resp.GetHeader())), err
}

// DeleteRange implements pb.KVServer.
func (a *api) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	req := deleteRequest(r)
	ctx, release := untimedIf(ctx, req.GetRange() != nil)
	defer release()
	resp, err := a.write(ctx, kvv1.KVServer.Delete, req, &req.RequestId)
	out := deleteResponse(resp, a.header(resp.GetHeader()))
	holdResult(ctx, memoryOf(out.GetPrevKvs()...))
	return out, err
}

// Txn implements pb.KVServer.
func (a *api) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	req, err := txnRequest(r)
	if err != nil {
		return nil, err
	}
	var resp *kvv1.TxnResponse
	if fsm.ReadOnly(req) {
		resp, err = a.call(ctx, kvv1.KVServer.Txn, req)
	} else {
		ctx, release := untimedIf(ctx, deletesRange(req))
		defer release()
		resp, err = a.write(ctx, kvv1.KVServer.Txn, req, &req.RequestId)
	}
	out := txnResponse(resp, a.header(resp.GetHeader()))
	holdResult(ctx, resultBytes(out))
	return out, err
}

// Compact implements pb.KVServer.
func (a *api) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	req := &kvv1.CompactRequest{Revision: uint64(max(r.GetRevision(), 1))}
	resp, err := a.write(ctx, kvv1.KVServer.Compact, req, &req.RequestId)
	if errors.Is(err, kverr.ErrCompacted) && kverr.From(err).Revision == 1 && r.GetRevision() >= 0 { // nothing is compacted yet
		return &pb.CompactionResponse{Header: a.currentHeader()}, nil
	}
	return &pb.CompactionResponse{Header: a.header(resp.GetHeader())}, err
}
