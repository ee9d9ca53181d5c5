package mux

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// decoded reads a batch as the member does.
func decoded(t *testing.T, b *batch) *kvv1.StreamRequest {
	t.Helper()
	data, err := codec{}.Marshal(b)
	if err != nil {
		t.Fatal(err)
	}
	r := new(kvv1.StreamRequest)
	if err := proto.Unmarshal(data.Materialize(), r); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestBatchEncoding(t *testing.T) {
	t.Parallel()
	put := &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v"), IfModRevision: new(uint64), Prev: true, Lease: 3, TtlMs: 4,
		RequestId: &kvv1.RequestID{Session: 1 << 63, Sequence: 2, Acknowledged: 1, Opened: 300}}
	get := &kvv1.GetRequest{Key: []byte("g"), Consistency: kvv1.Consistency_CONSISTENCY_STALE, Revision: 1 << 40}
	erase := &kvv1.DeleteRequest{Range: &kvv1.Range{From: []byte("a")}}
	txn := &kvv1.TxnRequest{Success: []*kvv1.RequestOp{{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: []byte("t")}}}}}
	b := &batch{cluster: "c"}
	for i, set := range []func(*Call){
		func(c *Call) { proto.Merge(c.Put(), put) },
		func(c *Call) { proto.Merge(c.Get(), get) },
		func(c *Call) { c.Delete(erase) },
		func(c *Call) { c.Txn(txn) },
		func(c *Call) { c.Get() },
	} {
		c := new(Call)
		c.message.Id = uint64(1000 + i)
		set(c)
		b.add(c, time.Duration(i)*time.Second+time.Duration(i))
	}
	b.cancel(77)
	want := &kvv1.StreamRequest{ClusterId: "c", Calls: []*kvv1.Call{
		{Id: 1000, Request: &kvv1.Call_Put{Put: put}},
		{Id: 1001, TimeoutMs: 1001, Request: &kvv1.Call_Get{Get: get}},
		{Id: 1002, TimeoutMs: 2001, Request: &kvv1.Call_Delete{Delete: erase}},
		{Id: 1003, TimeoutMs: 3001, Request: &kvv1.Call_Txn{Txn: txn}},
		{Id: 1004, TimeoutMs: 4001, Request: &kvv1.Call_Get{Get: &kvv1.GetRequest{}}},
		{Id: 77, Request: &kvv1.Call_Cancel{Cancel: true}},
	}}
	if got := decoded(t, b); !proto.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func TestBatchDropsCanceledCall(t *testing.T) {
	t.Parallel()
	b := new(batch)
	var calls []*Call
	for i := range uint64(5) {
		c := new(Call)
		c.message.Id, c.Get().Key = i+1, make([]byte, i*100)
		calls = append(calls, c)
		b.add(c, 0)
	}
	for _, i := range []int{2, 0, 4} {
		b.remove(calls[i])
	}
	var ids []uint64
	for _, c := range decoded(t, b).GetCalls() {
		ids = append(ids, c.GetId())
		if len(c.GetGet().GetKey()) != int(c.GetId()-1)*100 {
			t.Errorf("call %d has a key of %d bytes", c.GetId(), len(c.GetGet().GetKey()))
		}
	}
	if len(ids) != 2 || ids[0] != 2 || ids[1] != 4 || len(b.calls) != 2 {
		t.Errorf("calls %v", ids)
	}
	b.remove(calls[1])
	b.remove(calls[3])
	if len(b.data) != 0 {
		t.Errorf("%d bytes of no call", len(b.data))
	}
}
