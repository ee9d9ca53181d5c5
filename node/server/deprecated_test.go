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
