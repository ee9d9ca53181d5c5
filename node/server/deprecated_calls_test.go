package server

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/node/auth"
	"kv/node/connlimit"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// keyEcho answers with the key of the request.
type keyEcho struct{ kvv1.UnimplementedKVServer }

func (keyEcho) Get(_ context.Context, r *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	return &kvv1.GetResponse{Kv: &kvv1.KeyValue{Key: r.GetKey()}}, nil
}

func (keyEcho) History(r *kvv1.HistoryRequest, to grpc.ServerStreamingServer[kvv1.HistoryResponse]) error {
	return to.Send(&kvv1.HistoryResponse{Changes: []*kvv1.Change{{Kv: &kvv1.KeyValue{Key: r.GetKey()}}}})
}

func TestCallsByName(t *testing.T) {
	i := &Interceptor{Leads: func() bool { return true }, Limits: DefaultLimits, Admission: NewAdmission(Bounds{}, nil), Logger: slog.Default()}
	s := New(i, []Service{{&kvv1.KV_ServiceDesc, func() (any, error) { return keyEcho{}, nil }}}, connlimit.Limits{})
	ctx, key := t.Context(), []byte("k")
	defer s.Shutdown(ctx)
	resp, err := s.Call(ctx, kvv1.KV_Get_FullMethodName, &kvv1.GetRequest{Key: key})
	if err != nil || string(resp.(*kvv1.GetResponse).GetKv().GetKey()) != "k" {
		t.Errorf("Call: %v, %v", resp, err)
	}
	err = s.CallStream(ctx, kvv1.KV_History_FullMethodName, &kvv1.HistoryRequest{Key: key}, func(m any) error {
		return kverr.ErrInvalid.Withf("%s", m.(*kvv1.HistoryResponse).GetChanges()[0].GetKv().GetKey())
	})
	if e := kverr.FromStatus(err); e == nil || e.Text != "k" {
		t.Errorf("CallStream: %v", err)
	}
	if _, err := s.Admit(ctx, new(kvv1.GetRequest)); !errors.Is(kverr.FromStatus(err), kverr.ErrEmptyKey) {
		t.Errorf("Admit: %v", err)
	}
}

func TestDeprecatedCallsRefuseACallerWithoutACertificate(t *testing.T) {
	dir, err := storage.OpenDir(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	keyring, err := auth.NewKeyring(auth.KeyringConfig{Dir: dir, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	gate := &Gate{
		Guard: auth.NewGuard(auth.Config{Keyring: keyring}), Leads: func() bool { return true }, Limits: DefaultLimits,
		Admission: NewAdmission(Bounds{}, nil), Logger: slog.Default(),
	}
	echo := Service{&kvv1.KV_ServiceDesc, func() (any, error) { return keyEcho{}, nil }}
	s := &Server{gate: gate, services: []Service{echo}}
	ctx, key := t.Context(), []byte("k")
	errs := make(map[string]error)
	_, errs["Authenticate"] = s.Authenticate(ctx)
	_, errs["Call"] = s.Call(ctx, kvv1.KV_Get_FullMethodName, &kvv1.GetRequest{Key: key})
	discard := func(any) error { return nil }
	errs["CallStream"] = s.CallStream(ctx, kvv1.KV_History_FullMethodName, &kvv1.HistoryRequest{Key: key}, discard)
	for method, err := range errs {
		if err == nil || !errors.Is(kverr.FromStatus(err), kverr.ErrUnauthenticated) {
			t.Errorf("%s must refuse a caller without a certificate, but the error is %v", method, err)
		}
	}
}
