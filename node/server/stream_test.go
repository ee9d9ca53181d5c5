package server_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/node/consensus"
	"kv/node/nodetest/testsched"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

type clientStream = grpc.BidiStreamingClient[kvv1.StreamRequest, kvv1.StreamResponse]

func openStream(t *testing.T, cfg config) (*server.Server, clientStream) {
	t.Helper()
	s, cc := newServer(t, cfg)
	stream, err := kvv1.NewKVClient(cc).Stream(newContext(t))
	if err != nil {
		t.Fatal(err)
	}
	return s, stream
}

func putCall(id uint64, key string) *kvv1.Call {
	return &kvv1.Call{Id: id, Request: &kvv1.Call_Put{Put: &kvv1.PutRequest{Key: []byte(key)}}}
}

func getCall(id uint64, key string, level kvv1.Consistency) *kvv1.Call {
	return &kvv1.Call{Id: id, Request: &kvv1.Call_Get{Get: &kvv1.GetRequest{Key: []byte(key), Consistency: level}}}
}

func sendCalls(t *testing.T, stream clientStream, calls ...*kvv1.Call) {
	t.Helper()
	if err := stream.Send(&kvv1.StreamRequest{Calls: calls}); err != nil {
		t.Fatal(err)
	}
}

// answers receives so many answers, by the ids of their calls.
func answers(t *testing.T, stream clientStream, n int) map[uint64]*kvv1.Answer {
	t.Helper()
	got := map[uint64]*kvv1.Answer{}
	for len(got) < n {
		m, err := stream.Recv()
		if err != nil {
			t.Fatalf("after %d of %d answers: %v", len(got), n, err)
		}
		if h := m.GetHeader(); h.GetMember() != "n1" || h.GetTerm() != 3 {
			t.Errorf("header %v", h)
		}
		for _, a := range m.GetAnswers() {
			if got[a.GetId()] != nil {
				t.Errorf("call %d is answered twice", a.GetId())
			}
			got[a.GetId()] = a
		}
	}
	return got
}

func failure(a *kvv1.Answer) *kverr.Error {
	if a.GetFailure() == nil {
		return kverr.ErrInternal.Withf("no failure: %v", a)
	}
	return kverr.FromFailure(a.GetFailure())
}

func TestStreamAnswersEachCall(t *testing.T) {
	t.Parallel()
	_, stream := openStream(t, config{KV: newMember().config()})
	sendCalls(t, stream, putCall(1, "a"), putCall(2, "b"))
	answers(t, stream, 2)
	sendCalls(t, stream,
		putCall(1, "c"), getCall(2, "a", kvv1.Consistency_CONSISTENCY_LINEARIZABLE), putCall(3, ""),
		getCall(4, "b", kvv1.Consistency_CONSISTENCY_STALE), &kvv1.Call{Id: 5}, getCall(6, "", 0), readTxn(7, "a"))
	got := answers(t, stream, 7)
	if got[1].GetPut() == nil || string(got[2].GetGet().GetKv().GetKey()) != "a" || got[2].GetRevision() < 3 || string(got[4].GetGet().GetKv().GetKey()) != "b" ||
		string(got[7].GetTxn().GetResponses()[0].GetGet().GetKv().GetKey()) != "a" {
		t.Errorf("%v", got)
	}
	for id, want := range map[uint64]error{3: kverr.ErrEmptyKey, 5: kverr.ErrInvalid, 6: kverr.ErrEmptyKey} {
		if e := failure(got[id]); !errors.Is(e, want) || e.Outcome != kverr.NotDone {
			t.Errorf("call %d: %v", id, e)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		t.Errorf("at the end: %v", err)
	}
}

func readTxn(id uint64, key string) *kvv1.Call {
	get := &kvv1.RequestOp{Request: &kvv1.RequestOp_Get{Get: &kvv1.GetRequest{Key: []byte(key)}}}
	return &kvv1.Call{Id: id, Request: &kvv1.Call_Txn{Txn: &kvv1.TxnRequest{Success: []*kvv1.RequestOp{get}}}}
}

// The writes of a message are proposed together and in their order.
func TestStreamKeepsMessagesTogether(t *testing.T) {
	t.Parallel()
	m := newMember()
	cfg := m.config()
	cfg.Propose = func(b *consensus.Batch) {
		if len(b.Ends) != 100 {
			t.Errorf("%d writes", len(b.Ends))
		}
		m.apply(b)
	}
	_, stream := openStream(t, config{KV: cfg})
	var calls []*kvv1.Call
	for i := range uint64(100) {
		calls = append(calls, putCall(i+1, "k"))
	}
	sendCalls(t, stream, calls...)
	got := answers(t, stream, 100)
	for id := uint64(2); id <= 100; id++ {
		if got[id].GetRevision() != got[id-1].GetRevision()+1 {
			t.Fatalf("call %d: revision %d after %d", id, got[id].GetRevision(), got[id-1].GetRevision())
		}
	}
}

// Writes that exceed the size of a log entry become several, and those that cannot be encoded fail alone.
func TestStreamSplitsLargeBatches(t *testing.T) {
	t.Parallel()
	m := newMember()
	cfg := m.config()
	var batches atomic.Int32
	cfg.Propose = func(b *consensus.Batch) {
		batches.Add(1)
		m.apply(b)
	}
	_, stream := openStream(t, config{KV: cfg})
	var calls []*kvv1.Call
	for i := range uint64(4) {
		c := putCall(i+1, "k")
		c.GetPut().Value = make([]byte, consensus.MaxEntryBytes/2)
		calls = append(calls, c)
	}
	sendCalls(t, stream, calls...)
	answers(t, stream, 4)
	if n := batches.Load(); n != 2 {
		t.Errorf("%d batches", n)
	}
}

func TestStreamForwardsWrites(t *testing.T) {
	t.Parallel()
	forward := func(_ context.Context, method string, req, resp proto.Message) error {
		if method != kvv1.KV_Put_FullMethodName || string(req.(*kvv1.PutRequest).GetKey()) == "refused" {
			return kverr.ErrNoLeader
		}
		resp.(*kvv1.PutResponse).Header = &kvv1.Header{Member: "n2", Revision: 9}
		return nil
	}
	_, stream := openStream(t, config{KV: newMember().config(), Forward: forward})
	sendCalls(t, stream, putCall(1, "k"), putCall(2, "refused"), readTxn(3, "k"))
	got := answers(t, stream, 3)
	if h := got[1].GetPut().GetHeader(); h.GetMember() != "n2" || h.GetRevision() != 9 {
		t.Errorf("an answer of another member: %v", got[1])
	}
	if e := failure(got[2]); !errors.Is(e, kverr.ErrNoLeader) {
		t.Errorf("%v", e)
	}
	if got[3].GetTxn() == nil {
		t.Errorf("a transaction that only reads: %v", got[3])
	}
}

func TestStreamOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	_, stream := openStream(t, config{ClusterID: "ours", KV: newMember().config()})
	if err := stream.Send(&kvv1.StreamRequest{ClusterId: "theirs", Calls: []*kvv1.Call{putCall(1, "k")}}); err != nil {
		t.Fatal(err)
	}
	if e := failure(answers(t, stream, 1)[1]); !errors.Is(e, kverr.ErrClusterMismatch) || e.Outcome != kverr.NotDone {
		t.Errorf("%v", e)
	}
}

// holding returns the configuration of a member that proposes nothing: the test gets the batches.
func holding() (*member, *server.KVConfig, chan *consensus.Batch) {
	m, held := newMember(), make(chan *consensus.Batch, 10)
	cfg := m.config()
	cfg.Propose = func(b *consensus.Batch) { held <- b }
	return m, cfg, held
}

func TestStreamCallsEndByTheirDeadline(t *testing.T) {
	t.Parallel()
	m, cfg, held := holding()
	cfg.AwaitReadIndex = func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	_, stream := openStream(t, config{KV: cfg})
	calls := []*kvv1.Call{putCall(1, "waits"), putCall(2, "proposed"), getCall(3, "k", 0), putCall(4, "stays")}
	calls[0].TimeoutMs, calls[2].TimeoutMs = 20, 20
	sendCalls(t, stream, calls...)
	b := <-held
	got := answers(t, stream, 2)
	if e := failure(got[1]); !errors.Is(e, kverr.ErrTimeout) || e.Outcome != kverr.NotDone {
		t.Errorf("a put that waits: %v, %v", e, e.Outcome)
	}
	if e := failure(got[3]); !errors.Is(e, kverr.ErrTimeout) {
		t.Errorf("a get: %v", e)
	}
	m.apply(b)
	if got := answers(t, stream, 2); got[2].GetPut() == nil || got[4].GetPut() == nil {
		t.Errorf("%v", got)
	}
	if item, _, _ := m.machine.Get([]byte("waits")); item != nil {
		t.Error("a put that had timed out was done")
	}
}

// A put that was proposed when its deadline passes may still be done.
func TestStreamProposedCallTimesOut(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		_, cfg, held := holding()
		_, stream := openStream(t, config{KV: cfg})
		call := putCall(1, "k")
		call.TimeoutMs = 50
		sendCalls(t, stream, call)
		b := <-held
		if !b.Claim(0) {
			t.Fatal("the call was given up before its deadline")
		}
		if e := failure(answers(t, stream, 1)[1]); !errors.Is(e, kverr.ErrTimeout) || e.Outcome != kverr.Unknown {
			t.Errorf("%v, %v", e, e.Outcome)
		}
		b.Done(nil, kverr.ErrLostLeadership) // too late: the call has an answer
		sendCalls(t, stream, getCall(1, "k", 0))
		if a := answers(t, stream, 1)[1]; a.GetGet() == nil {
			t.Errorf("%v", a)
		}
	})
}

func TestStreamCancel(t *testing.T) {
	t.Parallel()
	begun, ended := make(chan struct{}), make(chan struct{})
	forward := func(ctx context.Context, _ string, _, _ proto.Message) error {
		close(begun)
		<-ctx.Done()
		close(ended)
		return ctx.Err()
	}
	_, stream := openStream(t, config{KV: newMember().config(), Forward: forward})
	sendCalls(t, stream, putCall(1, "k"))
	<-begun
	sendCalls(t, stream, &kvv1.Call{Id: 1, Request: &kvv1.Call_Cancel{Cancel: true}}, &kvv1.Call{Id: 9, Request: &kvv1.Call_Cancel{Cancel: true}})
	<-ended
	sendCalls(t, stream, getCall(1, "k", 0)) // the ID is free again
	if a := answers(t, stream, 1)[1]; a.GetGet() == nil {
		t.Errorf("%v", a)
	}
}

func TestStreamCountsAgainstTheBounds(t *testing.T) {
	t.Parallel()
	m, cfg, held := holding()
	_, stream := openStream(t, config{KV: cfg, Admission: server.NewAdmission(server.Bounds{ConnRequests: 3}, nil)})
	sendCalls(t, stream, putCall(1, "k"), putCall(2, "k"), putCall(3, "k"), putCall(4, "k"))
	if e := failure(answers(t, stream, 1)[4]); !errors.Is(e, kverr.ErrOverloaded) || e.Outcome != kverr.NotDone || e.RetryAfter <= 0 {
		t.Errorf("%v", e)
	}
	sendCalls(t, stream, &kvv1.Call{Id: 1, Request: &kvv1.Call_Cancel{Cancel: true}}, putCall(5, "k"), putCall(6, "k"))
	if e := failure(answers(t, stream, 1)[6]); !errors.Is(e, kverr.ErrOverloaded) {
		t.Errorf("%v", e)
	}
	m.apply(<-held)
	m.apply(<-held)
	answers(t, stream, 3)
}

// When its server stops, a stream answers the calls in flight. Its last error says that no other call
// was started.
func TestStreamEndsWithItsServer(t *testing.T) {
	t.Parallel()
	m, cfg, held := holding()
	s, stream := openStream(t, config{KV: cfg})
	sendCalls(t, stream, putCall(1, "k"))
	b := <-held
	ended := make(chan error, 1)
	ctx := newContext(t)
	go func() { ended <- s.Shutdown(ctx) }()
	m.apply(b)
	answers(t, stream, 1)
	_, err := stream.Recv()
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrStopping) || e.Outcome != kverr.NotDone {
		t.Errorf("%v", err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestStreamEndsAtInvalidCallIDs(t *testing.T) {
	t.Parallel()
	for name, calls := range map[string][]*kvv1.Call{
		"zero":  {putCall(0, "k")},
		"twice": {putCall(1, "k"), putCall(1, "k")},
		"bad":   {putCall(1, ""), putCall(2, "k"), putCall(2, "")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, cfg, _ := holding()
			_, stream := openStream(t, config{KV: cfg})
			sendCalls(t, stream, putCall(7, "k"))
			sendCalls(t, stream, calls...)
			_, err := stream.Recv()
			if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrInvalid) || e.Outcome != kverr.Unknown {
				t.Errorf("%v, %v", err, kverr.FromStatus(err).Outcome)
			}
		})
	}
}

func TestStreamPanicsEndTheirCallsOnly(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	cfg := newMember().config()
	cfg.Propose = func(*consensus.Batch) { panic("of a write") }
	cfg.AwaitReadIndex = func(context.Context) error { panic("of a read") }
	_, stream := openStream(t, config{KV: cfg, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	sendCalls(t, stream, putCall(1, "k"))
	sendCalls(t, stream, getCall(2, "k", 0))
	sendCalls(t, stream, getCall(3, "k", kvv1.Consistency_CONSISTENCY_STALE))
	got := answers(t, stream, 3)
	for _, id := range []uint64{1, 2} {
		if e := failure(got[id]); !errors.Is(e, kverr.ErrInternal) || e.Outcome != kverr.Unknown || strings.Contains(e.Error(), "of a") {
			t.Errorf("call %d: %v", id, e)
		}
	}
	if got[3].GetGet() == nil {
		t.Errorf("a call without a panic: %v", got[3])
	}
	for _, want := range []string{"of a write", "of a read"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
}

func TestStreamSplitsLargeAnswers(t *testing.T) {
	t.Parallel()
	_, stream := openStream(t, config{KV: newMember().config()})
	put := putCall(1, "k")
	put.GetPut().Value = make([]byte, 700<<10)
	sendCalls(t, stream, put)
	answers(t, stream, 1)
	var calls []*kvv1.Call
	for i := range uint64(10) {
		calls = append(calls, getCall(i+1, "k", 0))
	}
	sendCalls(t, stream, calls...)
	for id, a := range answers(t, stream, 10) { // the client refuses messages of more than 4 MiB
		if len(a.GetGet().GetKv().GetValue()) != 700<<10 {
			t.Errorf("call %d: %.200v", id, a)
		}
	}
}

// FuzzStreamMessage sends random messages. The member answers each call in them once, or ends the stream.
func FuzzStreamMessage(f *testing.F) {
	for _, m := range []*kvv1.StreamRequest{
		{}, {ClusterId: "x"}, {Calls: []*kvv1.Call{{}}}, {Calls: []*kvv1.Call{putCall(1, "k"), getCall(2, "k", 9), {Id: 3}, {Id: 1}}},
		{Calls: []*kvv1.Call{{Id: 5, TimeoutMs: 1 << 63, Request: &kvv1.Call_Txn{Txn: &kvv1.TxnRequest{}}}, {Id: 5, Request: &kvv1.Call_Cancel{}}}},
	} {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m := new(kvv1.StreamRequest)
		if proto.Unmarshal(data, m) != nil {
			return
		}
		want := 0
		for _, c := range m.GetCalls() {
			if _, ok := c.GetRequest().(*kvv1.Call_Cancel); !ok {
				want++
			}
			c.TimeoutMs = max(c.GetTimeoutMs(), 1000) // else they may end before they are answered
		}
		got, err := server.Exchange(newMember().config(), m)
		if err == nil && len(got) != want {
			t.Errorf("%d answers to %d calls", len(got), want)
		}
	})
}
