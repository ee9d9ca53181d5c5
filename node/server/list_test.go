package server_test

import (
	"context"
	"log/slog"
	"testing"

	"google.golang.org/grpc"

	"kv/node/fsm/fsmtest"
	"kv/node/nodetest/testsched"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
)

// slowScan is a context that holds up a scan, which checks it at each key, until it is released.
type slowScan struct {
	context.Context
	released chan struct{}
}

func (s slowScan) Err() error {
	<-s.released
	return nil
}

// A list that takes long to collect its keys sends empty pages. The first one has what a first page must have.
func TestSlowListSendsEmptyPages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		state := fsmtest.New(t)
		state.Put("v", "a", "b", "c")
		cfg := (&member{machine: state.Machine}).config()
		kv := server.NewKV(*cfg, &server.Gate{Logger: slog.Default()})
		ctx := slowScan{context.Background(), make(chan struct{})}
		var pages []*kvv1.ListResponse
		to := server.LocalStream{Ctx: ctx, Send: func(m any) error {
			if pages = append(pages, m.(*kvv1.ListResponse)); len(pages) == 2 {
				close(ctx.released)
			}
			return nil
		}}
		req := &kvv1.ListRequest{Count: true, Limit: 2, Consistency: kvv1.Consistency_CONSISTENCY_STALE}
		if err := kv.List(req, &grpc.GenericServerStream[kvv1.ListRequest, kvv1.ListResponse]{ServerStream: to}); err != nil {
			t.Fatal(err)
		}
		first, last := pages[0], pages[len(pages)-1]
		if first.GetCount() != 3 || first.GetFreshness() == nil || first.GetHeader().GetRevision() != 2 || len(first.GetKvs()) > 0 {
			t.Errorf("the first page is %v", first)
		}
		if len(last.GetKvs()) != 2 || !last.GetMore() || last.GetHeader().GetRevision() != 2 {
			t.Errorf("the last page is %v", last)
		}
	})
}
