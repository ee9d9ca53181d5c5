package mux

import (
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A call gets the response that the member has sent, with the header of the message unless it has
// one of its own.
func TestResponsesOfCalls(t *testing.T) {
	t.Parallel()
	header := &kvv1.Header{ClusterId: "c", Member: "n1", Term: 3, Leader: &kvv1.Leader{Name: "n1"}}
	other := &kvv1.Header{Member: "n2", Term: 3, Revision: 9, AppliedIndex: 10}
	common := proto.CloneOf(header)
	common.Revision, common.AppliedIndex = 7, 8
	pair := &kvv1.KeyValue{Key: []byte("k"), Value: []byte("v"), CreateRevision: 1, ModRevision: 1 << 60, Version: 300, Lease: 7}
	for _, c := range []struct {
		request func(*Call)
		answer  *kvv1.Answer
		want    proto.Message
	}{
		{func(c *Call) { c.Put() }, &kvv1.Answer{Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{}}}, &kvv1.PutResponse{Header: common}},
		{func(c *Call) { c.Put() }, &kvv1.Answer{Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{Lease: 7, Prev: pair}}}, &kvv1.PutResponse{Header: common, Lease: 7, Prev: pair}},
		{func(c *Call) { c.Put() }, &kvv1.Answer{Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{Header: other}}}, &kvv1.PutResponse{Header: other}},
		{func(c *Call) { c.Get() }, &kvv1.Answer{Result: &kvv1.Answer_Get{Get: &kvv1.GetResponse{Kv: pair}}}, &kvv1.GetResponse{Header: common, Kv: pair}},
		{func(c *Call) { c.Get() }, &kvv1.Answer{Result: &kvv1.Answer_Get{Get: &kvv1.GetResponse{}}}, &kvv1.GetResponse{Header: common}},
		{func(c *Call) { c.Get() }, &kvv1.Answer{Result: &kvv1.Answer_Get{Get: &kvv1.GetResponse{Freshness: &kvv1.Freshness{NeverContacted: true}}}},
			&kvv1.GetResponse{Header: common, Freshness: &kvv1.Freshness{NeverContacted: true}}},
		{func(c *Call) { c.Delete(new(kvv1.DeleteRequest)) }, &kvv1.Answer{Result: &kvv1.Answer_Delete{Delete: &kvv1.DeleteResponse{Deleted: 2, Prev: pair}}}, &kvv1.DeleteResponse{Header: common, Deleted: 2, Prev: pair}},
		{func(c *Call) { c.Txn(new(kvv1.TxnRequest)) }, &kvv1.Answer{Result: &kvv1.Answer_Txn{Txn: &kvv1.TxnResponse{Succeeded: true}}}, &kvv1.TxnResponse{Header: common, Succeeded: true}},
		{func(c *Call) { c.Txn(new(kvv1.TxnRequest)) }, &kvv1.Answer{Result: &kvv1.Answer_Failure{Failure: kverr.ToFailure(kverr.ErrNoLeader)}}, nil},
		{func(c *Call) { c.Txn(new(kvv1.TxnRequest)) }, &kvv1.Answer{Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{}}}, nil}, // to another request
		{func(c *Call) { c.Get() }, &kvv1.Answer{}, nil},
	} {
		c.answer.Revision, c.answer.AppliedIndex = 7, 8
		data, err := proto.Marshal(&kvv1.StreamResponse{Header: header, Answers: []*kvv1.Answer{c.answer}})
		if err != nil {
			t.Fatal(err)
		}
		var a answers
		if err := (codec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, &a); err != nil {
			t.Fatal(err)
		}
		call := NewCall()
		c.request(call)
		err = call.finish(&a.all[0], a.header)
		clear(data) // gRPC uses the buffer again
		switch {
		case c.want == nil:
			if err == nil {
				t.Errorf("%v answers %v", c.answer, &call.message)
			}
		case err != nil || !proto.Equal(call.Response, c.want):
			t.Errorf("%v became %v, error %v, want %v", c.answer, call.Response, err, c.want)
		}
		call.Free()
	}
}
