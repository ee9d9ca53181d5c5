package consensus

import (
	"context"
	"sync"
)

// tasks are the goroutines that Close waits for.
type tasks struct {
	ctx    context.Context // ends when Close begins
	cancel context.CancelFunc

	mu sync.Mutex // held while ctx ends and while a goroutine is added
	wg sync.WaitGroup
}

func newTasks() *tasks {
	t := new(tasks)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// spawn runs do on a goroutine of its own, unless Close has begun. ctx ends when Close begins.
func (t *tasks) spawn(do func(ctx context.Context)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() == nil {
		t.wg.Go(func() { do(t.ctx) })
	}
}

func (t *tasks) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cancel()
}

func (t *tasks) wait() { t.wg.Wait() }

// signal counts changes and wakes the goroutines that wait for the next one.
type signal struct {
	mu    sync.Mutex
	count uint64        // guarded by mu
	next  chan struct{} // guarded by mu; nil if no caller waits
}

// state returns the number of changes so far, and a channel that the next one closes.
func (s *signal) state() (count uint64, next <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.count, s.next
}

func (s *signal) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}
