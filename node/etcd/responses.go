package etcd

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	kvv1 "kv/proto/kv/v1"
)

// keyValue returns nil for nil.
func keyValue(kv *kvv1.KeyValue) *mvccpb.KeyValue {
	if kv == nil {
		return nil
	}
	out := new(mvccpb.KeyValue)
	setKeyValue(out, kv)
	return out
}

func setKeyValue(to *mvccpb.KeyValue, kv *kvv1.KeyValue) {
	to.Key, to.Value, to.Lease = kv.GetKey(), kv.GetValue(), int64(kv.GetLease())
	to.CreateRevision, to.ModRevision, to.Version = int64(kv.GetCreateRevision()), int64(kv.GetModRevision()), int64(kv.GetVersion())
}

// keyValues takes two allocations, not one for each key: a range may have millions.
func keyValues(kvs []*kvv1.KeyValue) []*mvccpb.KeyValue {
	if len(kvs) == 0 {
		return nil
	}
	out, block := make([]*mvccpb.KeyValue, len(kvs)), make([]mvccpb.KeyValue, len(kvs))
	for i, kv := range kvs {
		out[i] = &block[i]
		setKeyValue(out[i], kv)
	}
	return out
}

func getResponse(r *kvv1.GetResponse, h *pb.ResponseHeader) *pb.RangeResponse {
	if r.GetKv() == nil {
		return &pb.RangeResponse{Header: h}
	}
	return &pb.RangeResponse{Header: h, Kvs: []*mvccpb.KeyValue{keyValue(r.GetKv())}, Count: 1}
}

func listResponse(r *kvv1.ListResponse, h *pb.ResponseHeader) *pb.RangeResponse {
	return &pb.RangeResponse{Header: h, Kvs: keyValues(r.GetKvs()), More: r.GetMore(), Count: int64(r.GetCount())}
}

func putResponse(r *kvv1.PutResponse, h *pb.ResponseHeader) *pb.PutResponse {
	return &pb.PutResponse{Header: h, PrevKv: keyValue(r.GetPrev())}
}

func deleteResponse(r *kvv1.DeleteResponse, h *pb.ResponseHeader) *pb.DeleteRangeResponse {
	out := &pb.DeleteRangeResponse{Header: h, Deleted: int64(r.GetDeleted()), PrevKvs: keyValues(r.GetPrevs())}
	if r.GetPrev() != nil {
		out.PrevKvs = append(out.PrevKvs, keyValue(r.GetPrev()))
	}
	return out
}

// txnResponse gives each operation a header with a revision: before the first write, that is still the old one.
func txnResponse(r *kvv1.TxnResponse, h *pb.ResponseHeader) *pb.TxnResponse {
	revision := h.GetRevision()
	if slices.ContainsFunc(r.GetResponses(), wrote) {
		revision--
	}
	return &pb.TxnResponse{Header: h, Succeeded: r.GetSucceeded(), Responses: results(r.GetResponses(), revision, h.GetRevision())}
}

func wrote(op *kvv1.ResponseOp) bool {
	return op.GetPut() != nil || op.GetDelete().GetDeleted() > 0 || slices.ContainsFunc(op.GetTxn().GetResponses(), wrote)
}

func results(ops []*kvv1.ResponseOp, revision, final int64) []*pb.ResponseOp {
	out := make([]*pb.ResponseOp, len(ops))
	for i, op := range ops {
		before := revision
		if wrote(op) {
			revision = final
		}
		out[i] = new(pb.ResponseOp)
		switch h := (&pb.ResponseHeader{Revision: revision}); op := op.GetResponse().(type) {
		case *kvv1.ResponseOp_Get:
			out[i].Response = &pb.ResponseOp_ResponseRange{ResponseRange: getResponse(op.Get, h)}
		case *kvv1.ResponseOp_List:
			out[i].Response = &pb.ResponseOp_ResponseRange{ResponseRange: listResponse(op.List, h)}
		case *kvv1.ResponseOp_Put:
			out[i].Response = &pb.ResponseOp_ResponsePut{ResponsePut: putResponse(op.Put, h)}
		case *kvv1.ResponseOp_Delete:
			out[i].Response = &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: deleteResponse(op.Delete, h)}
		case *kvv1.ResponseOp_Txn:
			nested := &pb.TxnResponse{Header: new(pb.ResponseHeader), Succeeded: op.Txn.GetSucceeded(), Responses: results(op.Txn.GetResponses(), before, final)}
			out[i].Response = &pb.ResponseOp_ResponseTxn{ResponseTxn: nested}
		}
	}
	return out
}
