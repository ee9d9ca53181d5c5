package connlimit

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// randomResult returns the result of a transaction with values of all sizes, at all depths.
func randomResult(rng *rand.Rand, depth int) *kvv1.TxnResponse {
	kv := func() *kvv1.KeyValue {
		size := []int{0, 10, minSharedBytes - 1, minSharedBytes, 3 * minSharedBytes}[rng.IntN(5)]
		return &kvv1.KeyValue{Key: []byte("k"), Value: bytes.Repeat([]byte{byte(rng.Int())}, size), Version: rng.Uint64N(3)}
	}
	r := &kvv1.TxnResponse{Succeeded: rng.IntN(2) == 0}
	for range rng.IntN(5) {
		op := new(kvv1.ResponseOp)
		switch kind := rng.IntN(4); {
		case kind == 0 && depth > 0:
			op.Response = &kvv1.ResponseOp_Txn{Txn: randomResult(rng, depth-1)}
		case kind == 1:
			op.Response = &kvv1.ResponseOp_Put{Put: new(kvv1.PutResponse)}
		default:
			op.Response = &kvv1.ResponseOp_List{List: &kvv1.ListResponse{Kvs: []*kvv1.KeyValue{kv(), kv()}, Count: 2}}
		}
		r.Responses = append(r.Responses, op)
	}
	r.ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	return r
}

// A message that shares its values is decoded as the original, and has not copied them.
func TestEncodeShared(t *testing.T) {
	t.Parallel()
	shared := 0
	for seed := range uint64(200) {
		m := randomResult(rand.New(rand.NewPCG(seed, 0)), 4)
		parts, err := encodeShared(m, 0)
		got := new(kvv1.TxnResponse)
		if err := errors.Join(err, proto.Unmarshal(parts.Materialize(), got)); err != nil || !proto.Equal(got, m) || parts.Len() != m.SizeVT() {
			t.Fatalf("seed %d: %d bytes for a message of %d, %v", seed, parts.Len(), m.SizeVT(), err)
		}
		memory := make(map[*byte]bool)
		for _, part := range parts {
			memory[&part.ReadOnlyData()[0]] = true
		}
		for _, v := range sharedValues(m, m.SizeVT()) {
			if shared++; !memory[&v[0]] {
				t.Fatalf("seed %d: a value of %d bytes was copied", seed, len(v))
			}
		}
	}
	if shared == 0 {
		t.Error("no value was shared")
	}
}

// Memory was given back, and the message that waits for it has not woken yet.
func TestNewMessageOvertakesNone(t *testing.T) {
	b := newBudget(100)
	b.waiting = 1
	if b.tryTake(charge{own: 1}) {
		t.Error("a new message has taken the memory for which another one waits")
	}
}

func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newBudget(100), t.Context()
		watcher := charge{own: 1, values: [][]byte{make([]byte, 90)}}
		for i := range 10 {
			if !b.tryTake(watcher) {
				t.Fatalf("watcher %d waits, although the value counts once", i)
			}
		}
		if err := b.take(ctx, watcher, time.Second); !errors.Is(err, errNoProgress) {
			t.Fatalf("beyond the limit: %v", err)
		}
		order := make(chan int, 3)
		for i := range 3 {
			go func() {
				if err := b.take(ctx, charge{own: 1}, time.Second); err != nil {
					t.Error(err)
				}
				order <- i
			}()
			synctest.Wait()
		}
		for want := range 3 { // the last one waits longer than its timeout, but there is progress
			time.Sleep(400 * time.Millisecond)
			b.give(watcher)
			if got := <-order; got != want {
				t.Errorf("message %d goes before %d", got, want)
			}
		}
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		if err := b.take(canceled, watcher, time.Second); !errors.Is(err, context.Canceled) || b.short() {
			t.Errorf("a canceled message: %v", err)
		}
	})
}
