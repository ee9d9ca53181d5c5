package etcd

import (
	"bytes"
	"cmp"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	kvv1 "kv/proto/kv/v1"
)

// keyOrRange translates etcd's key and range end. An empty key stays a key, which kv refuses.
func keyOrRange(key, end []byte) ([]byte, *kvv1.Range) {
	switch {
	case len(end) == 0 || len(key) == 0:
		return key, nil
	case string(end) == "\x00":
		return nil, &kvv1.Range{From: key}
	case bytes.Compare(end, key) < 0:
		return nil, &kvv1.Range{From: key, To: key}
	default:
		return nil, &kvv1.Range{From: key, To: end}
	}
}

// isGet reports whether a range is the current version of one key, without options.
func isGet(r *pb.RangeRequest) bool {
	return len(r.GetRangeEnd()) == 0 && r.GetRevision() <= 0 && !r.GetKeysOnly() && !r.GetCountOnly() && !hasFilters(r) &&
		r.GetSortOrder() == pb.RangeRequest_NONE && r.GetSortTarget() == pb.RangeRequest_KEY
}

func hasFilters(r *pb.RangeRequest) bool {
	return cmp.Or(r.GetMinModRevision(), r.GetMaxModRevision(), r.GetMinCreateRevision(), r.GetMaxCreateRevision()) != 0
}

var sortTargets = map[pb.RangeRequest_SortTarget]kvv1.SortBy{
	pb.RangeRequest_KEY:     kvv1.SortBy_SORT_BY_KEY,
	pb.RangeRequest_VERSION: kvv1.SortBy_SORT_BY_VERSION,
	pb.RangeRequest_CREATE:  kvv1.SortBy_SORT_BY_CREATE_REVISION,
	pb.RangeRequest_MOD:     kvv1.SortBy_SORT_BY_MOD_REVISION,
	pb.RangeRequest_VALUE:   kvv1.SortBy_SORT_BY_VALUE,
}

func listRequest(r *pb.RangeRequest) (*kvv1.ListRequest, error) {
	sortBy, known := sortTargets[r.GetSortTarget()]
	switch {
	case len(r.GetKey()) == 0:
		return nil, rpctypes.ErrGRPCEmptyKey
	case !known || pb.RangeRequest_SortOrder_name[int32(r.GetSortOrder())] == "":
		return nil, rpctypes.ErrGRPCInvalidSortOption
	}
	key, within := keyOrRange(r.GetKey(), r.GetRangeEnd())
	if within == nil {
		within = &kvv1.Range{From: key, To: append(bytes.Clone(key), 0)}
	}
	list := &kvv1.ListRequest{
		Range:     within,
		Revision:  uint64(max(r.GetRevision(), 0)),
		Limit:     uint64(max(r.GetLimit(), 0)),
		SortBy:    sortBy,
		Reverse:   r.GetSortOrder() == pb.RangeRequest_DESCEND,
		KeysOnly:  r.GetKeysOnly(),
		CountOnly: r.GetCountOnly(),
		Count:     true,
	}
	if !r.GetCountOnly() { // etcd takes filters with a count, but does not apply them to it
		list.MinModRevision, list.MaxModRevision = bound(r.GetMinModRevision()), bound(r.GetMaxModRevision())
		list.MinCreateRevision = bound(r.GetMinCreateRevision())
		list.MaxCreateRevision = bound(r.GetMaxCreateRevision())
	}
	return list, nil
}

// bound translates the bound of a filter. A negative one is below all keys, and so is revision 1.
func bound(revision int64) uint64 {
	if revision < 0 {
		return 1
	}
	return uint64(revision)
}

func putRequest(r *pb.PutRequest) (*kvv1.PutRequest, error) {
	switch {
	case r.GetIgnoreValue() && len(r.GetValue()) > 0:
		return nil, rpctypes.ErrGRPCValueProvided
	case r.GetIgnoreLease() && r.GetLease() != 0:
		return nil, rpctypes.ErrGRPCLeaseProvided
	}
	return &kvv1.PutRequest{
		Key: r.GetKey(), Value: r.GetValue(), Lease: uint64(r.GetLease()),
		Prev: r.GetPrevKv(), KeepValue: r.GetIgnoreValue(), KeepLease: r.GetIgnoreLease(),
	}, nil
}

func deleteRequest(r *pb.DeleteRangeRequest) *kvv1.DeleteRequest {
	key, within := keyOrRange(r.GetKey(), r.GetRangeEnd())
	return &kvv1.DeleteRequest{Key: key, Range: within, Prev: r.GetPrevKv()}
}

func txnRequest(r *pb.TxnRequest) (*kvv1.TxnRequest, error) {
	success, successErr := operations(r.GetSuccess())
	failure, failureErr := operations(r.GetFailure())
	req := &kvv1.TxnRequest{Success: success, Failure: failure}
	for _, c := range r.GetCompare() {
		req.Compare = append(req.Compare, comparison(c))
	}
	return req, cmp.Or(successErr, failureErr)
}

func operations(ops []*pb.RequestOp) (out []*kvv1.RequestOp, _ error) {
	for _, op := range ops {
		translated, err := operation(op)
		if err != nil {
			return nil, err
		}
		out = append(out, translated)
	}
	return out, nil
}

func operation(op *pb.RequestOp) (*kvv1.RequestOp, error) {
	switch op := op.GetRequest().(type) {
	case *pb.RequestOp_RequestRange:
		if isGet(op.RequestRange) {
			return &kvv1.RequestOp{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: op.RequestRange.GetKey()}}}, nil
		}
		list, err := listRequest(op.RequestRange)
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_List{List: list}}, err
	case *pb.RequestOp_RequestPut:
		put, err := putRequest(op.RequestPut)
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: put}}, err
	case *pb.RequestOp_RequestDeleteRange:
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: deleteRequest(op.RequestDeleteRange)}}, nil
	case *pb.RequestOp_RequestTxn:
		txn, err := txnRequest(op.RequestTxn)
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Txn{Txn: txn}}, err
	default:
		return nil, rpctypes.ErrGRPCKeyNotFound // as in etcd
	}
}

var relations = map[pb.Compare_CompareResult]kvv1.Compare_Relation{
	pb.Compare_EQUAL:     kvv1.Compare_RELATION_EQUAL,
	pb.Compare_NOT_EQUAL: kvv1.Compare_RELATION_NOT_EQUAL,
	pb.Compare_LESS:      kvv1.Compare_RELATION_LESS,
	pb.Compare_GREATER:   kvv1.Compare_RELATION_GREATER,
}

func comparison(c *pb.Compare) *kvv1.Compare {
	out := &kvv1.Compare{Relation: relations[c.GetResult()]}
	out.Key, out.Range = keyOrRange(c.GetKey(), c.GetRangeEnd())
	var n int64
	switch c.GetTarget() {
	case pb.Compare_VALUE:
		out.Field, out.Value = kvv1.Compare_FIELD_VALUE, c.GetValue()
	case pb.Compare_LEASE:
		out.Field, n = kvv1.Compare_FIELD_LEASE, c.GetLease()
	case pb.Compare_VERSION:
		out.Field, n = kvv1.Compare_FIELD_VERSION, c.GetVersion()
	case pb.Compare_CREATE:
		out.Field, n = kvv1.Compare_FIELD_CREATE_REVISION, c.GetCreateRevision()
	case pb.Compare_MOD:
		out.Field, n = kvv1.Compare_FIELD_MOD_REVISION, c.GetModRevision()
	}
	switch { // kv's numbers have no sign
	case n < 0 && c.GetResult() == pb.Compare_GREATER:
		out.Relation = kvv1.Compare_RELATION_GREATER_OR_EQUAL // to 0: always
	case n < 0 && c.GetResult() == pb.Compare_LESS: // than 0: never
	default:
		out.Number = uint64(n)
	}
	return out
}
