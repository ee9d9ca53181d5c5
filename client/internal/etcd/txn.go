package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// txn is the one way in which keys are written. A put with a time to live gets a lease beforehand.
func (s server) txn(ctx context.Context, r *kvv1.TxnRequest) (*kvv1.TxnResponse, error) {
	t := translation{timed: make(map[*kvv1.PutRequest]*pb.PutRequest)}
	req, err := t.request(r)
	if err != nil {
		return nil, err
	}
	for ours, put := range t.timed {
		lease, err := s.grant(aside(ctx), &kvv1.GrantLeaseRequest{TtlMs: ours.TtlMs})
		if err != nil {
			s.revokeUnused(ctx, t)
			return nil, err
		}
		put.Lease = int64(lease.Lease)
	}
	resp, err := s.commit(ctx, req)
	if err != nil {
		if err = translate(t.explainSize(err, req)); kverr.FromStatus(err).Outcome == kverr.NotDone {
			s.revokeUnused(ctx, t)
		}
		return nil, err
	}
	out := t.response(r, resp)
	out.Header = s.header(ctx, resp.GetHeader())
	s.revokeUnused(ctx, t)
	return out, nil
}

// commit sends a transaction. One that is a single delete goes as such: a full etcd 3.4 refuses every transaction.
func (s server) commit(ctx context.Context, req *pb.TxnRequest) (*pb.TxnResponse, error) {
	if len(req.Compare) > 0 || len(req.Failure) > 0 || len(req.Success) != 1 || req.Success[0].GetRequestDeleteRange() == nil {
		return s.call(ctx, s.kv().Txn, req)
	}
	resp, err := s.call(ctx, s.kv().DeleteRange, req.Success[0].GetRequestDeleteRange())
	op := &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: resp}}
	return &pb.TxnResponse{Header: resp.GetHeader(), Succeeded: true, Responses: []*pb.ResponseOp{op}}, err
}

// revokeUnused ends the leases of puts that did not run. If that fails, they expire without keys.
func (s server) revokeUnused(ctx context.Context, t translation) {
	for _, put := range t.timed {
		if put.Lease != 0 {
			_, _ = s.call(aside(ctx), s.lease().LeaseRevoke, &pb.LeaseRevokeRequest{ID: put.Lease})
		}
	}
}

// translation is a transaction on its way to etcd and back.
type translation struct {
	// timed has the puts with a time to live, until they are known to have run.
	timed map[*kvv1.PutRequest]*pb.PutRequest
	puts  int
}

func (t *translation) request(r *kvv1.TxnRequest) (out *pb.TxnRequest, err error) {
	out = new(pb.TxnRequest)
	for _, ours := range r.GetCompare() {
		c, err := compare(ours)
		if err != nil {
			return nil, err
		}
		out.Compare = append(out.Compare, c)
	}
	if out.Success, err = t.operations(r.GetSuccess()); err == nil {
		out.Failure, err = t.operations(r.GetFailure())
	}
	return out, err
}

func (t *translation) operations(ours []*kvv1.RequestOp) (out []*pb.RequestOp, err error) {
	for _, o := range ours {
		op := new(pb.RequestOp)
		switch r := o.GetRequest().(type) {
		case *kvv1.RequestOp_Put:
			put := new(pb.RequestOp_RequestPut)
			put.RequestPut, err = t.put(r.Put)
			op.Request = put
		case *kvv1.RequestOp_Delete:
			key, end := span(r.Delete.GetKey(), r.Delete.GetRange())
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key, RangeEnd: end, PrevKv: r.Delete.GetPrev()}}
		case *kvv1.RequestOp_Get:
			op.Request = &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: r.Get.GetKey()}}
		case *kvv1.RequestOp_List:
			op.Request = &pb.RequestOp_RequestRange{RequestRange: rangeRequest(r.List)}
		case *kvv1.RequestOp_Txn:
			nested := new(pb.RequestOp_RequestTxn)
			nested.RequestTxn, err = t.request(r.Txn)
			op.Request = nested
		}
		if err != nil {
			return nil, err
		}
		out = append(out, op)
	}
	return out, nil
}

func (t *translation) put(r *kvv1.PutRequest) (*pb.PutRequest, error) {
	switch {
	case r.KeepLease && (r.Lease != 0 || r.TtlMs != 0):
		return nil, kverr.ErrInvalid.Withf("a put that keeps the lease cannot have a lease or a time to live")
	case r.Lease != 0 && r.TtlMs != 0:
		return nil, kverr.ErrInvalid.Withf("a lease and a time to live exclude each other")
	}
	put := &pb.PutRequest{Key: r.Key, Value: r.Value, Lease: int64(r.Lease), PrevKv: r.Prev, IgnoreValue: r.KeepValue, IgnoreLease: r.KeepLease}
	if t.puts++; r.TtlMs != 0 {
		t.timed[r] = put
	}
	return put, nil
}

// explainSize words the error of a request that etcd, or far beyond etcd's limit its gRPC library, finds too large.
func (t *translation) explainSize(err error, req *pb.TxnRequest) error {
	s := status.Convert(err)
	refused := s.Code() == codes.ResourceExhausted && strings.Contains(s.Message(), fmt.Sprintf("(%d vs.", proto.Size(req)))
	switch {
	case !refused && !is(err, rpctypes.ErrGRPCRequestTooLarge):
		return err
	case t.puts == 1:
		cause := errors.New(rpctypes.ErrRequestTooLarge.Error())
		return kverr.ErrValueTooLarge.WithCause(kverr.Advise(cause, sizeAdvice))
	default:
		return rpctypes.ErrGRPCRequestTooLarge
	}
}

func (t *translation) response(r *kvv1.TxnRequest, resp *pb.TxnResponse) *kvv1.TxnResponse {
	out, asked := &kvv1.TxnResponse{Succeeded: resp.GetSucceeded()}, r.GetFailure()
	if out.Succeeded {
		asked = r.GetSuccess()
	}
	for i, answer := range resp.GetResponses()[:min(len(asked), len(resp.GetResponses()))] {
		op, found := new(kvv1.ResponseOp), answer.GetResponseRange()
		switch r := asked[i].GetRequest().(type) {
		case *kvv1.RequestOp_Put:
			op.Response = &kvv1.ResponseOp_Put{Put: &kvv1.PutResponse{Prev: keyValue(answer.GetResponsePut().GetPrevKv()), Lease: uint64(t.timed[r.Put].GetLease())}}
			delete(t.timed, r.Put)
		case *kvv1.RequestOp_Delete:
			deleted := answer.GetResponseDeleteRange()
			d := &kvv1.DeleteResponse{Deleted: uint64(deleted.GetDeleted()), Prev: first(deleted.GetPrevKvs())}
			if r.Delete.GetRange() != nil {
				d.Prev, d.Prevs = nil, keyValues(deleted.GetPrevKvs())
			}
			op.Response = &kvv1.ResponseOp_Delete{Delete: d}
		case *kvv1.RequestOp_Get:
			op.Response = &kvv1.ResponseOp_Get{Get: &kvv1.GetResponse{Kv: first(found.GetKvs())}}
		case *kvv1.RequestOp_List:
			l := &kvv1.ListResponse{Kvs: keyValues(found.GetKvs()), More: found.GetMore()}
			for i := 0; r.List.KeysOnly && i < len(l.Kvs); i++ {
				l.Kvs[i].Value = nil
			}
			if r.List.GetCount() || r.List.GetCountOnly() {
				l.Count = uint64(found.GetCount())
			}
			op.Response = &kvv1.ResponseOp_List{List: l}
		case *kvv1.RequestOp_Txn:
			op.Response = &kvv1.ResponseOp_Txn{Txn: t.response(r.Txn, answer.GetResponseTxn())}
		}
		out.Responses = append(out.Responses, op)
	}
	return out
}

// write runs one operation on a key, if that is at the expected revision; nil is any.
func (s server) write(ctx context.Context, key []byte, expected *uint64, op *kvv1.RequestOp) (*kvv1.Header, *kvv1.ResponseOp, error) {
	t := &kvv1.TxnRequest{Success: []*kvv1.RequestOp{op}}
	if expected != nil {
		t.Compare = []*kvv1.Compare{{Key: key, Field: kvv1.Compare_FIELD_MOD_REVISION, Relation: kvv1.Compare_RELATION_EQUAL, Number: *expected}}
		t.Failure = []*kvv1.RequestOp{{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: key}}}}
	}
	resp, err := s.txn(ctx, t)
	switch {
	case err != nil:
		return nil, nil, err
	case len(resp.Responses) != 1:
		return nil, nil, errors.New("the answer does not match the request")
	case !resp.Succeeded && expected != nil:
		return nil, nil, kverr.Conflict(resp.Responses[0].GetGet().GetKv().GetModRevision(), *expected)
	}
	return resp.Header, resp.Responses[0], nil
}

func (s server) put(ctx context.Context, r *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	h, op, err := s.write(ctx, r.Key, r.IfModRevision, &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: r}})
	return &kvv1.PutResponse{Header: h, Prev: op.GetPut().GetPrev(), Lease: op.GetPut().GetLease()}, err
}

func (s server) delete(ctx context.Context, r *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	h, op, err := s.write(ctx, r.Key, r.IfModRevision, &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: r}})
	d := op.GetDelete()
	return &kvv1.DeleteResponse{Header: h, Deleted: d.GetDeleted(), Prev: d.GetPrev(), Prevs: d.GetPrevs()}, err
}

func (s server) revert(ctx context.Context, r *kvv1.RevertRequest) (*kvv1.RevertResponse, error) {
	old, err := s.get(aside(ctx), &kvv1.GetRequest{Key: r.Key, Revision: r.Revision})
	if err != nil {
		return nil, err
	}
	op := &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Key: r.Key}}}
	if old.Kv != nil {
		op.Request = &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: r.Key, Value: old.Kv.Value}}
	}
	resp, err := s.txn(ctx, &kvv1.TxnRequest{Success: []*kvv1.RequestOp{op, {Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: r.Key}}}}})
	out := &kvv1.RevertResponse{Header: resp.GetHeader()}
	if answers := resp.GetResponses(); len(answers) == 2 {
		out.Kv = answers[1].GetGet().GetKv()
	}
	return out, err
}
