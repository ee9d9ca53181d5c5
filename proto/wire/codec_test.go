package wire

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// messages are StreamRequests and StreamResponses with all kinds of calls and answers.
func messages() (requests []*kvv1.StreamRequest, responses []*kvv1.StreamResponse) {
	id := &kvv1.RequestID{Session: 1<<63 + 5, Sequence: 300, Acknowledged: 7, Opened: 1 << 40}
	full := &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v"), IfModRevision: proto.Uint64(0), Prev: true, Lease: 3, TtlMs: 500, RequestId: id}
	calls := []*kvv1.Call{
		{Id: 1, TimeoutMs: 5000, Request: &kvv1.Call_Put{Put: full}},
		{Id: 2, Request: &kvv1.Call_Put{Put: &kvv1.PutRequest{Key: []byte("k"), RequestId: &kvv1.RequestID{}}}},
		{Id: 3, Request: &kvv1.Call_Put{Put: &kvv1.PutRequest{}}},
		{Id: 4, Request: &kvv1.Call_Get{Get: &kvv1.GetRequest{Key: []byte("key"), Consistency: kvv1.Consistency_CONSISTENCY_STALE, Revision: 9}}},
		{Id: 5, Request: &kvv1.Call_Get{Get: &kvv1.GetRequest{Consistency: -1}}},
		{Id: 6, Request: &kvv1.Call_Delete{Delete: &kvv1.DeleteRequest{Key: []byte("key"), Range: &kvv1.Range{To: []byte("z")}}}},
		{Id: 7, Request: &kvv1.Call_Txn{Txn: &kvv1.TxnRequest{Compare: []*kvv1.Compare{{Key: []byte("k")}}, RequestId: id}}},
		{Id: 8, Request: &kvv1.Call_Cancel{Cancel: true}},
		{Id: 9},
		{Id: 10, Request: &kvv1.Call_KeepAlive{KeepAlive: 1<<64 - 1}},
		{Id: 11, Request: &kvv1.Call_KeepAlive{}},
		{},
	}
	pair := &kvv1.KeyValue{Key: []byte("k"), Value: make([]byte, 300), CreateRevision: 1, ModRevision: 1 << 40, Version: 3, Lease: 9}
	answers := []*kvv1.Answer{
		{},
		{Id: 1, Revision: 2, AppliedIndex: 1 << 60, Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{}}},
		{Id: 2, Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{Lease: 4, Prev: pair}}},
		{Id: 3, Result: &kvv1.Answer_Put{Put: &kvv1.PutResponse{Header: &kvv1.Header{Term: 3}}}},
		{Id: 4, Revision: 2, AppliedIndex: 1, Result: &kvv1.Answer_Get{Get: &kvv1.GetResponse{Kv: pair}}},
		{Id: 5, Result: &kvv1.Answer_Get{Get: &kvv1.GetResponse{}}},
		{Id: 6, Result: &kvv1.Answer_Get{Get: &kvv1.GetResponse{Kv: pair, Freshness: &kvv1.Freshness{CommitIndex: 3}}}},
		{Id: 7, Result: &kvv1.Answer_Delete{Delete: &kvv1.DeleteResponse{Deleted: 2}}},
		{Id: 8, Result: &kvv1.Answer_Txn{Txn: &kvv1.TxnResponse{Succeeded: true}}},
		{Id: 9, Result: &kvv1.Answer_Failure{Failure: &kvv1.Failure{Code: 4, Text: "too late"}}},
		{Id: 10, Revision: 2, Result: &kvv1.Answer_TtlMs{TtlMs: 5000}},
		{Id: 11, Result: &kvv1.Answer_TtlMs{}},
	}
	header := &kvv1.Header{ClusterId: "cluster", Member: "n1", Leader: &kvv1.Leader{Name: "n1"}}
	requests = []*kvv1.StreamRequest{{}, {ClusterId: "cluster"}, {ClusterId: "cluster", Calls: calls}, {Calls: slices.Repeat(calls, 40)}}
	responses = []*kvv1.StreamResponse{{}, {Header: header}, {Header: header, Answers: answers}, {Answers: answers}}
	return requests, responses
}

// The codecs read what gRPC's own codec writes, and the other way around.
func TestCodecsAgreeWithGRPC(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	theirs := encoding.GetCodecV2("proto")
	all := []proto.Message{&kvv1.MembersResponse{ClusterName: "c"}} // without generated code of its own
	for _, size := range []int{0, 10, 2000, 100_000, 9 << 20} {
		all = append(all, &kvv1.PutRequest{Key: []byte("k"), Value: make([]byte, size)}, &kvv1.HistoryRequest{Key: make([]byte, size)})
	}
	requests, responses := messages()
	for _, m := range requests {
		all = append(all, m)
	}
	for _, m := range responses {
		all = append(all, m)
	}
	for _, ours := range []encoding.CodecV2{Codec{}, ServerCodec{}} {
		if ours.Name() != theirs.Name() {
			t.Fatalf("name %q", ours.Name())
		}
		for _, want := range all {
			for range 2 { // the second time in a buffer that was used
				for _, c := range [][2]encoding.CodecV2{{ours, theirs}, {theirs, ours}} {
					data, err := c[0].Marshal(want)
					if err != nil {
						t.Fatal(err)
					}
					got := want.ProtoReflect().New().Interface()
					if err := c[1].Unmarshal(data, got); err != nil || !proto.Equal(got, want) {
						t.Fatalf("%.200s became %.200s, error %v", want, got, err)
					}
					data.Free()
				}
			}
		}
		if _, err := ours.Marshal("text"); err == nil {
			t.Error("a string is encoded")
		}
		if err := ours.Unmarshal(nil, new(string)); err == nil {
			t.Error("a string is decoded")
		}
	}
}

// FuzzServerCodec: a server reads the requests that protobuf reads, except for odd encodings that no
// program writes.
func FuzzServerCodec(f *testing.F) {
	requests, _ := messages()
	for _, m := range requests {
		data, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Add([]byte("\xf2\x00\x02\x18\a")) // an unknown field whose tag is longer than need be
	f.Fuzz(func(t *testing.T, data []byte) {
		var got, want kvv1.StreamRequest
		ours, theirs := (ServerCodec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, &got), proto.Unmarshal(data, &want)
		if ours == nil && theirs == nil {
			// The server keeps the tag of an unknown field as it came, and protobuf keeps its shortest form.
			var normal kvv1.StreamRequest
			again, err := proto.Marshal(&got)
			if err != nil || proto.Unmarshal(again, &normal) != nil || !proto.Equal(&normal, &want) {
				t.Fatalf("got  %v\nwant %v\nerror %v", &got, &want, err)
			}
		}
		if theirs != nil || kvv1.CheckKnown(&want) != nil {
			return
		}
		usual, err := proto.Marshal(&want)
		if err != nil {
			t.Fatal(err)
		}
		if err := (ServerCodec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(usual)}, &got); err != nil {
			t.Fatalf("%v: %v", &want, err)
		}
	})
}

// FuzzAppendAnswers: a client reads the answers that protobuf reads.
func FuzzAppendAnswers(f *testing.F) {
	_, responses := messages()
	for _, m := range responses {
		data, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _, _ = AppendAnswers(nil, data)
		var want kvv1.StreamResponse
		if proto.Unmarshal(data, &want) != nil {
			return
		}
		data, err := proto.Marshal(&want)
		if err != nil {
			t.Fatal(err)
		}
		answers, header, err := AppendAnswers(nil, data)
		if err != nil || len(answers) != len(want.GetAnswers()) {
			t.Fatalf("%d answers, error %v, want %d", len(answers), err, len(want.GetAnswers()))
		}
		if h, _ := proto.Marshal(want.GetHeader()); !bytes.Equal(h, header) {
			t.Fatalf("header %x, want %x", header, h)
		}
		for i, a := range answers {
			w := want.GetAnswers()[i]
			if a.ID != w.GetId() || a.Revision != w.GetRevision() || a.AppliedIndex != w.GetAppliedIndex() {
				t.Fatalf("answer %+v, want %v", a, w)
			}
			m := w.ProtoReflect()
			result := m.WhichOneof(m.Descriptor().Oneofs().ByName("result"))
			if result == nil {
				if a.Result != 0 {
					t.Fatalf("answer %+v, want %v", a, w)
				}
				continue
			}
			if result.Number() == AnswerTTL {
				if a.Result != AnswerTTL || a.TTLMs != w.GetTtlMs() {
					t.Fatalf("answer %+v, want %v", a, w)
				}
				continue
			}
			if body, _ := proto.Marshal(m.Get(result).Message().Interface()); a.Result != result.Number() || !bytes.Equal(a.Body, body) {
				t.Fatalf("answer %+v, want %v", a, w)
			}
		}
	})
}

func TestElementsAreBounded(t *testing.T) {
	for n, want := range map[int]error{MaxElements: nil, MaxElements + 1: ErrTooManyElements} {
		comparisons := bytes.Repeat([]byte("\x0a\x03\x0a\x01k"), n)
		if err := (ServerCodec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(comparisons)}, new(kvv1.TxnRequest)); err != want {
			t.Errorf("%d comparisons: %v, want %v", n, err, want)
		}
	}
}
