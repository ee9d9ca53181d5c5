package etcd

import (
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// signed converts a revision or a count. A number beyond etcd's range must not become negative, which means "none".
func signed(n uint64) int64 { return int64(min(n, math.MaxInt64)) }

// span returns etcd's key and range end for a key or, if there is one, a range.
func span(key []byte, r *kvv1.Range) (from, end []byte) {
	if r == nil {
		return key, nil
	}
	return spanOf(r)
}

// spanOf returns etcd's key and range end for a range; nil is all keys. The byte 0 is both the first key and "no end".
func spanOf(r *kvv1.Range) (from, end []byte) {
	from, end = r.GetFrom(), r.GetTo()
	if len(from) == 0 {
		from = []byte{0}
	}
	switch string(end) {
	case "":
		end = []byte{0}
	case "\x00": // no key is below it
		from, end = []byte{1}, []byte{1}
	}
	return from, end
}

func after(key []byte) []byte { return append(slices.Clip(key), 0) }

func isStale(c kvv1.Consistency) bool { return c == kvv1.Consistency_CONSISTENCY_STALE }

// unknownAge is the freshness of a read: etcd does not say how old a stale one is.
func unknownAge(stale bool) *kvv1.Freshness {
	if !stale {
		return nil
	}
	return &kvv1.Freshness{NeverContacted: true}
}

func keyValue(kv *mvccpb.KeyValue) *kvv1.KeyValue {
	if kv == nil {
		return nil
	}
	return &kvv1.KeyValue{Key: kv.Key, Value: kv.Value, CreateRevision: uint64(kv.CreateRevision), ModRevision: uint64(kv.ModRevision),
		Version: uint64(kv.Version), Lease: uint64(kv.Lease), Granted: kv.Lease != 0}
}

func keyValues(kvs []*mvccpb.KeyValue) (out []*kvv1.KeyValue) {
	for _, kv := range kvs {
		out = append(out, keyValue(kv))
	}
	return out
}

func first(kvs []*mvccpb.KeyValue) *kvv1.KeyValue {
	if len(kvs) == 0 {
		return nil
	}
	return keyValue(kvs[0])
}

func change(e *mvccpb.Event) *kvv1.Change {
	c := &kvv1.Change{Kind: kvv1.Change_KIND_PUT, Kv: keyValue(e.GetKv()), Prev: keyValue(e.GetPrevKv())}
	if e.GetType() == mvccpb.Event_DELETE {
		c.Kind = kvv1.Change_KIND_DELETE
	}
	return c
}

var sortTargets = map[kvv1.SortBy]pb.RangeRequest_SortTarget{
	kvv1.SortBy_SORT_BY_CREATE_REVISION: pb.RangeRequest_CREATE, kvv1.SortBy_SORT_BY_MOD_REVISION: pb.RangeRequest_MOD,
	kvv1.SortBy_SORT_BY_VERSION: pb.RangeRequest_VERSION, kvv1.SortBy_SORT_BY_VALUE: pb.RangeRequest_VALUE,
}

// rangeRequest translates a list in a transaction, which cannot have pages. It asks for the values in any case, because
// etcd 3.7 leaves out the leases with them.
func rangeRequest(r *kvv1.ListRequest) *pb.RangeRequest {
	q := &pb.RangeRequest{Limit: signed(r.Limit), Revision: signed(r.Revision), CountOnly: r.CountOnly,
		MinModRevision: signed(r.MinModRevision), MaxModRevision: signed(r.MaxModRevision), SortTarget: sortTargets[r.SortBy],
		MinCreateRevision: signed(r.MinCreateRevision), MaxCreateRevision: signed(r.MaxCreateRevision)}
	q.Key, q.RangeEnd = spanOf(r.Range)
	if r.Reverse {
		q.SortOrder = pb.RangeRequest_DESCEND
	} else if q.SortTarget != pb.RangeRequest_KEY {
		q.SortOrder = pb.RangeRequest_ASCEND
	}
	return q
}

// compare translates a condition. etcd has no <= and >=, so they become < and > with the next operand.
func compare(c *kvv1.Compare) (*pb.Compare, error) {
	out, value, number := new(pb.Compare), c.GetValue(), signed(c.GetNumber())
	if c.GetField() == kvv1.Compare_FIELD_LEASE {
		number = int64(c.GetNumber())
	}
	out.Key, out.RangeEnd = span(c.GetKey(), c.GetRange())
	switch c.GetRelation() {
	case kvv1.Compare_RELATION_EQUAL:
		out.Result = pb.Compare_EQUAL
	case kvv1.Compare_RELATION_NOT_EQUAL:
		out.Result = pb.Compare_NOT_EQUAL
	case kvv1.Compare_RELATION_LESS:
		out.Result = pb.Compare_LESS
	case kvv1.Compare_RELATION_GREATER:
		out.Result = pb.Compare_GREATER
	case kvv1.Compare_RELATION_LESS_OR_EQUAL:
		out.Result, value, number = pb.Compare_LESS, after(value), min(number, math.MaxInt64-1)+1
	case kvv1.Compare_RELATION_GREATER_OR_EQUAL:
		if c.GetField() == kvv1.Compare_FIELD_VALUE { // no value is right before another
			return nil, kverr.ErrUnsupported.Withf("etcd has no counterpart of >= for values; use > or =")
		}
		out.Result, number = pb.Compare_GREATER, max(number, math.MinInt64+1)-1
	default:
		return nil, kverr.ErrInvalid.Withf("a condition has no relation")
	}
	switch c.GetField() {
	case kvv1.Compare_FIELD_VALUE:
		out.Target, out.TargetUnion = pb.Compare_VALUE, &pb.Compare_Value{Value: value}
	case kvv1.Compare_FIELD_VERSION:
		out.Target, out.TargetUnion = pb.Compare_VERSION, &pb.Compare_Version{Version: number}
	case kvv1.Compare_FIELD_CREATE_REVISION:
		out.Target, out.TargetUnion = pb.Compare_CREATE, &pb.Compare_CreateRevision{CreateRevision: number}
	case kvv1.Compare_FIELD_MOD_REVISION:
		out.Target, out.TargetUnion = pb.Compare_MOD, &pb.Compare_ModRevision{ModRevision: number}
	case kvv1.Compare_FIELD_LEASE:
		out.Target, out.TargetUnion = pb.Compare_LEASE, &pb.Compare_Lease{Lease: number}
	default:
		return nil, kverr.ErrInvalid.Withf("a condition has no field")
	}
	return out, nil
}
