package etcd

import (
	"context"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/internal/wait"
)

// maxLag is how far a member may be behind, as in kv.
const maxLag = 3 * time.Second

type probingKey struct{}

// ProbingLag returns the context for a watch whose messages say whether the member is behind. That costs a read
// every second.
func ProbingLag(ctx context.Context) context.Context {
	return context.WithValue(ctx, probingKey{}, true)
}

// probeLag returns a function that reports whether the member is behind, until ctx ends. etcd does not say so. But it
// answers a linearizable read, here of a key, only when it has applied what its leader had committed.
func (s server) probeLag(ctx context.Context, key []byte) (isBehind func() bool) {
	if ctx.Value(probingKey{}) == nil {
		return func() bool { return false }
	}
	var confirmed atomic.Pointer[time.Time]
	confirmed.Store(new(time.Now()))
	go func() {
		for wait.Sleep(ctx, maxLag/3) {
			asked := time.Now()
			if _, err := s.rangeOf(ctx, &pb.RangeRequest{Key: key, CountOnly: true}); err == nil {
				confirmed.Store(&asked)
			}
		}
	}()
	return func() bool { return time.Since(*confirmed.Load()) > maxLag }
}
