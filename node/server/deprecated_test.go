package server

import (
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/wire"
)

// No request that a current client can encode is changed, and no input makes the translation panic.
func FuzzOldRequests(f *testing.F) {
	put := &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: []byte("k"), Prev: true, Lease: 7}}}
	for _, m := range []wire.Message{
		&kvv1.ListRequest{Range: &kvv1.Range{From: []byte("a")}, CountOnly: true, Count: true},
		&kvv1.StreamRequest{Calls: []*kvv1.Call{
			{Request: &kvv1.Call_Txn{Txn: &kvv1.TxnRequest{Success: []*kvv1.RequestOp{put}}}},
			{Request: &kvv1.Call_Delete{Delete: &kvv1.DeleteRequest{IfModRevision: new(uint64(3)), Prev: true}}},
		}},
	} {
		data, _ := proto.Marshal(m)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, m := range []wire.Message{new(kvv1.StreamRequest), new(kvv1.TxnRequest), new(kvv1.DeleteRequest), new(kvv1.ListRequest)} {
			if (oldCodec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, m) != nil || kvv1.CheckKnown(m) != nil {
				continue
			}
			current, _ := proto.Marshal(m)
			again := m.ProtoReflect().New().Interface()
			if err := (oldCodec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(current)}, again); err != nil || !proto.Equal(m, again) {
				t.Errorf("%v is decoded as %v, %v", m, again, err)
			}
			if _, isList := m.(*kvv1.ListRequest); isList {
				if old, ok := parseOld(current, oldList); ok && isOldList(t.Context(), old) {
					t.Errorf("%v counts as old", m)
				}
			}
		}
	})
}

// A list that the codec passes as a current one is not an old one, and most current ones pass.
func FuzzOldLists(f *testing.F) {
	for _, request := range []string{"", "\n\x02a/", "\n\x02(x", "\n\x03\n\x01a", "\x2a\x00", "\x20\x02", "\x48\x02", "\x30\x01\x38\x01"} {
		f.Add([]byte(request))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		list := anyList{current: new(kvv1.ListRequest)}
		list.decode(wire.ServerCodec{}, mem.BufferSlice{mem.SliceBuffer(data)})
		if old, ok := parseOld(data, oldList); ok && isOldList(t.Context(), old) && list.doubtful == nil {
			t.Errorf("the old request %q is taken for %v", data, list.current)
		}

		current := &kvv1.ListRequest{Range: &kvv1.Range{From: data}, Limit: 5, Reverse: true, SortBy: kvv1.SortBy_SORT_BY_KEY}
		encoded, _ := proto.Marshal(current)
		list = anyList{current: new(kvv1.ListRequest)}
		list.decode(wire.ServerCodec{}, mem.BufferSlice{mem.SliceBuffer(encoded)})
		if list.doubtful != nil || !proto.Equal(list.current, current) {
			t.Errorf("%v is decoded as %v, or twice", current, list.current)
		}
	})
}
