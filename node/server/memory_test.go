package server_test

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"google.golang.org/grpc"

	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
)

// receiver is a client's end of a stream: send is called with each message.
type receiver[M any] struct {
	grpc.ServerStreamingServer[M]
	ctx  context.Context
	send func(*M)
}

func (r receiver[M]) Context() context.Context { return r.ctx }

func (r receiver[M]) Send(m *M) error {
	r.send(m)
	return nil
}

// While a slow client receives a listing or a history, the member frees what is overwritten and compacted:
// otherwise a busy store would run out of memory.
func TestMemoryOfSlowReceivers(t *testing.T) {
	t.Parallel()
	ctx := newContext(t)
	m := newMember()
	kv := server.NewKV(*m.config(), new(server.Gate))
	const pages = 3
	for i := range pages { // each as large as a page
		put(ctx, t, kv, fmt.Sprint("large", i), strings.Repeat("x", 1<<20))
		put(ctx, t, kv, "old", strings.Repeat(fmt.Sprint(i), 1<<20))
	}
	large := &kvv1.Range{From: []byte("large"), To: []byte("largf")}
	for _, read := range []func(sent func()) error{ // the history first: it is compacted meanwhile
		func(sent func()) error {
			return kv.History(&kvv1.HistoryRequest{Key: []byte("old")}, receiver[kvv1.HistoryResponse]{ctx: ctx, send: func(*kvv1.HistoryResponse) { sent() }})
		},
		func(sent func()) error {
			return kv.List(&kvv1.ListRequest{Range: large}, receiver[kvv1.ListResponse]{ctx: ctx, send: func(*kvv1.ListResponse) { sent() }})
		},
		func(sent func()) error {
			req := &kvv1.ListRequest{Range: large, SortBy: kvv1.SortBy_SORT_BY_VERSION}
			return kv.List(req, receiver[kvv1.ListResponse]{ctx: ctx, send: func(*kvv1.ListResponse) { sent() }})
		},
	} {
		messages := 0
		err := read(func() {
			messages++
			put(ctx, t, kv, "k", "a value that is long enough to have memory of its own")
			item, _, _ := m.machine.Get([]byte("k"))
			value := weak.Make(&item.Value[0])
			put(ctx, t, kv, "k", "another")
			compact(ctx, t, kv, put(ctx, t, kv, "k", "a third"))
			awaitFreed(ctx, t, value)
		})
		if err != nil || messages != pages {
			t.Errorf("%d messages, %v", messages, err)
		}
	}
}

// A listing frees the values that it has sent.
func TestListFreesWhatItHasSent(t *testing.T) {
	t.Parallel()
	ctx := newContext(t)
	m := newMember()
	kv := server.NewKV(*m.config(), new(server.Gate))
	for i := range 3 { // each as large as a page
		put(ctx, t, kv, fmt.Sprint("k", i), strings.Repeat("x", 1<<20))
	}
	var first weak.Pointer[byte]
	pages := 0
	err := kv.List(&kvv1.ListRequest{}, receiver[kvv1.ListResponse]{ctx: ctx, send: func(page *kvv1.ListResponse) {
		if pages++; pages == 1 {
			first = weak.Make(&page.GetKvs()[0].GetValue()[0])
			return
		}
		put(ctx, t, kv, "k0", "")
		compact(ctx, t, kv, put(ctx, t, kv, "k0", ""))
		awaitFreed(ctx, t, first)
	}})
	if err != nil || pages != 3 {
		t.Errorf("%d pages, %v", pages, err)
	}
}

func put(ctx context.Context, t *testing.T, kv *server.KV, key, value string) (revision uint64) {
	t.Helper()
	resp, err := kv.Put(ctx, &kvv1.PutRequest{Key: []byte(key), Value: []byte(value)})
	if err != nil {
		t.Fatal(err)
	}
	return resp.GetHeader().GetRevision()
}

func compact(ctx context.Context, t *testing.T, kv *server.KV, revision uint64) {
	t.Helper()
	if _, err := kv.Compact(ctx, &kvv1.CompactRequest{Revision: revision}); err != nil {
		t.Fatal(err)
	}
}

func awaitFreed(ctx context.Context, t *testing.T, value weak.Pointer[byte]) {
	t.Helper()
	for value.Value() != nil {
		if runtime.GC(); ctx.Err() != nil {
			t.Fatal("the value is still in memory")
		}
		time.Sleep(time.Millisecond)
	}
}
