package server_test

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestNoLinearizableReadWithoutAMajority(t *testing.T) {
	t.Parallel()
	cfg := newMember().config()
	cfg.AwaitReadIndex = func(context.Context) error { return kverr.ErrNoQuorum }
	cfg.Watch = func(_ context.Context, _ *kvv1.WatchRequest, send func(*kvv1.WatchResponse) error) error {
		return send(new(kvv1.WatchResponse))
	}
	const rule = "a linearizable read must fail if no majority confirms it"
	key := []byte("k")
	scan := &kvv1.TxnRequest{Success: []*kvv1.RequestOp{listOp("", "")}}
	_, cc := newServer(t, config{KV: cfg})
	for method, requests := range map[string][]proto.Message{
		kvv1.KV_Get_FullMethodName:     {&kvv1.GetRequest{Key: key}, &kvv1.GetRequest{Key: key, Revision: 1}},
		kvv1.KV_List_FullMethodName:    {&kvv1.ListRequest{}, &kvv1.ListRequest{CountOnly: true}},
		kvv1.KV_Txn_FullMethodName:     {&kvv1.TxnRequest{}, readTxn(1, "k").GetTxn(), scan},
		kvv1.KV_History_FullMethodName: {&kvv1.HistoryRequest{Key: key}},
		kvv1.KV_Watch_FullMethodName:   {&kvv1.WatchRequest{Key: key}},
	} {
		for _, req := range requests {
			if err := asError(send(newContext(t), cc, method, req)); !errors.Is(err, kverr.ErrNoQuorum) {
				t.Errorf("%s, but %s{%v} has the error %v", rule, method, req, err)
			}
		}
	}

	// The reads of a message are executed together, and the first one is stale.
	_, stream := openStream(t, config{KV: cfg})
	sendCalls(t, stream,
		getCall(1, "k", kvv1.Consistency_CONSISTENCY_STALE), getCall(2, "k", kvv1.Consistency_CONSISTENCY_LINEARIZABLE),
		readTxn(3, "k"), &kvv1.Call{Id: 4, Request: &kvv1.Call_Txn{Txn: scan}})
	got := answers(t, stream, 4)
	if got[1].GetGet() == nil {
		t.Errorf("a stale read needs no majority, but has the answer %v", got[1])
	}
	for _, id := range []uint64{2, 3, 4} {
		if !errors.Is(failure(got[id]), kverr.ErrNoQuorum) {
			t.Errorf("%s, but a call on a stream has the answer %v", rule, got[id])
		}
	}
}
