package server

import (
	"context"
	"io"
	"log/slog"

	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"

	"kv/node/bounds"
)

// exchange is a stream on which one message comes in.
type exchange struct {
	grpc.BidiStreamingServer[kvv1.StreamRequest, kvv1.StreamResponse]
	ctx     context.Context
	in      chan *kvv1.StreamRequest
	answers []*kvv1.Answer
}

func (e *exchange) Context() context.Context { return e.ctx }

func (e *exchange) Recv() (*kvv1.StreamRequest, error) {
	if m, ok := <-e.in; ok {
		return m, nil
	}
	return nil, io.EOF
}

func (e *exchange) Send(m *kvv1.StreamResponse) error {
	e.answers = append(e.answers, m.GetAnswers()...)
	return nil
}

// Exchange lets a callStream take one message, and returns what it answers.
func Exchange(cfg *KVConfig, m *kvv1.StreamRequest) ([]*kvv1.Answer, error) {
	e := &exchange{ctx: context.Background(), in: make(chan *kvv1.StreamRequest, 1)}
	e.in <- m
	close(e.in)
	i := &Gate{ClusterID: func() string { return "" }, Leads: func() bool { return true }, WriteFailed: func(error) {}, Limits: DefaultLimits, Admission: NewAdmission(Bounds{}, nil), Logger: slog.Default(), Stopping: context.Background()}
	err := newCallStream(NewKV(*cfg, i), e).run()
	if err == nil && len(i.Admission.conns) > 0 {
		panic("calls are still counted")
	}
	return e.answers, err
}

// BeginScan waits until a request may be executed.
var BeginScan = (*KV).beginScan

// Idle reports whether no request is counted, by the admission control or as a scan.
func Idle(s *Server, kv *KV) bool {
	if !kv.scans.TryAcquire(bounds.Scans) {
		return false
	}
	kv.scans.Release(bounds.Scans)
	a := s.gate.Admission
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.conns) == 0 && a.node == load{}
}
