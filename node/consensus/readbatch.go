package consensus

import (
	"context"
	"sync"
	"time"

	"kv/node/planted"
	"kv/node/speed"
	"kv/proto/kverr"
)

// readBatcher gives reads the index that they must wait for. It fetches one for all reads that wait
// at a moment. A read that arrives during a fetch waits for the next one: the current one may have
// looked before the read began (https://github.com/etcd-io/etcd/issues/20418).
//
// If members are far apart, the next fetch does not wait for the end of the current one. Time only
// decides when a fetch starts, never whether its result is right.
type readBatcher struct {
	fetch    func(context.Context) (index uint64, err error)
	distance speed.Gauge // of the fetches that succeed

	mu      sync.Mutex
	waiting *readBatch    // guarded by mu; for the next fetch, nil if no read waits
	wake    chan struct{} // buffered by one
	stopped chan struct{} // closed when run has ended
}

// readBatch is the reads that share a fetch.
type readBatch struct {
	done  chan struct{} // closed when what follows is set
	index uint64
	err   error
}

func newReadBatcher(fetch func(context.Context) (uint64, error)) *readBatcher {
	return &readBatcher{fetch: fetch, wake: make(chan struct{}, 1), stopped: make(chan struct{})}
}

// index returns the index that a read which begins now has to see.
func (r *readBatcher) index(ctx context.Context) (uint64, error) {
	r.mu.Lock()
	if r.waiting == nil {
		r.waiting = &readBatch{done: make(chan struct{})}
		r.wake <- struct{}{} // never blocks: run takes it before it takes the batch
	}
	batch := r.waiting
	r.mu.Unlock()
	select {
	case <-batch.done:
		return batch.index, batch.err
	case <-r.stopped:
		return 0, kverr.ErrStopping
	case <-ctx.Done():
		return 0, kverr.From(ctx.Err())
	}
}

func (r *readBatcher) run(ctx context.Context) {
	defer close(r.stopped)
	var fetches sync.WaitGroup
	defer fetches.Wait()
	overlapping := make(chan struct{}, speed.MaxOverlap) // has an element for each
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		interval := r.distance.Interval()
		if planted.JoinedRound { // false, except in tests of our checker
			r.fetchFor(ctx, r.waiting)
			r.takeBatch()
			continue
		}
		if interval == 0 {
			r.fetchFor(ctx, r.takeBatch())
			continue
		}
		overlapping <- struct{}{} // fetches end with ctx
		batch := r.takeBatch()
		fetches.Go(func() {
			r.fetchFor(ctx, batch)
			<-overlapping
		})
		select {
		case <-batch.done:
		case <-time.After(interval):
		}
	}
}

// takeBatch returns the reads that wait. No other joins them afterwards.
func (r *readBatcher) takeBatch() *readBatch {
	r.mu.Lock()
	defer r.mu.Unlock()
	batch := r.waiting
	r.waiting = nil
	return batch
}

func (r *readBatcher) fetchFor(ctx context.Context, batch *readBatch) {
	start := time.Now()
	if batch.index, batch.err = r.fetch(ctx); batch.err == nil {
		r.distance.Note(start)
	}
	close(batch.done)
}
