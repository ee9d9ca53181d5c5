package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// future is a raft.ApplyFuture that is answered when until is closed, or at once if
// until is nil. The result of each command, which is a byte here, has it as its revision.
type future struct {
	until   chan struct{}
	command []byte
	err     error
}

func (f future) Index() uint64 { return 7 }

func (f future) Error() error {
	if f.until != nil {
		<-f.until
	}
	return f.err
}

func (f future) Response() any {
	results := make([]fsm.Result, len(f.command))
	for i, c := range f.command {
		results[i].Revision = uint64(c)
	}
	return results
}

// steps is an Observer that traces.
type steps struct {
	mu  sync.Mutex
	all []*kvv1.TraceStep
}

func (*steps) Observe(Event) {}
func (*steps) Tracing() bool { return true }

func (s *steps) Step(step *kvv1.TraceStep) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, step)
}

// entries proposes entries that stay in flight until they are released.
type entries struct {
	proposed chan []byte
	release  chan struct{}
}

func newEntries() entries {
	return entries{make(chan []byte, 100), make(chan struct{})}
}

func (e entries) propose(data []byte) raft.ApplyFuture {
	e.proposed <- data
	return future{until: e.release, command: data}
}

func none() uint64 { return 0 }

func same(err error) error { return err }

func start(t *testing.T, b *batcher) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	go b.run(ctx)
	t.Cleanup(cancel)
	return cancel
}

// batchOf is a batch of commands of one byte each, and where its outcome goes.
func batchOf(commands ...byte) (*Batch, chan []uint64) {
	done := make(chan []uint64, 1)
	b := &Batch{Data: commands, Done: func(results []fsm.Result, err error) {
		var revisions []uint64
		for _, r := range results {
			revisions = append(revisions, r.Revision)
		}
		if err != nil {
			close(done)
			return
		}
		select {
		case done <- revisions:
		default:
		}
	}}
	for i := range commands {
		b.Ends = append(b.Ends, i+1)
	}
	return b, done
}

// Batches that wait together are one entry. Each gets its own results, and a canceled command
// is not proposed.
func TestWaitingBatchesShareEntry(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		e := newEntries()
		b := newBatcher(e.propose, same, none, new(steps))
		one, first := batchOf(1)
		two, second := batchOf(2, 3, 4)
		two.Claim = func(i int) bool { return i != 1 }
		three, third := batchOf(5)
		three.Claim = func(int) bool { return false }
		for _, batch := range []*Batch{one, two, three} {
			b.ProposeBatch(batch)
		}
		start(t, b)
		if got := <-e.proposed; !slices.Equal(got, []byte{1, 2, 4}) {
			t.Errorf("the entry must have exactly the commands that were not canceled, but it is %v", got)
		}
		close(e.release)
		for i, want := range [][]uint64{{1}, {2, 0, 4}, {0}} {
			if got := <-[]chan []uint64{first, second, third}[i]; !slices.Equal(got, want) {
				t.Errorf("batch %d has the results %v, want %v", i, got, want)
			}
		}
	})
}

func overloaded(err error) bool {
	e := kverr.From(err)
	return errors.Is(err, kverr.ErrOverloaded) && e.Outcome == kverr.NotDone && e.RetryAfter > 0
}

// When too many commands wait, those of clients are refused. The leader's own commands wait, and all
// waiting commands are executed.
func TestFullQueue(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		e := newEntries()
		close(e.release)
		b := newBatcher(e.propose, same, none, new(steps))
		full, done := batchOf(make([]byte, maxWaiting)...)
		b.ProposeBatch(full)
		if _, err := b.Propose(t.Context(), []byte{1}); !overloaded(err) {
			t.Errorf("a command too many: %v", err)
		}
		own := make(chan error, 1)
		go func() {
			_, err := b.ProposeOwn(t.Context(), []byte{1})
			own <- err
		}()
		stop := start(t, b)
		if got := <-done; len(got) != maxWaiting {
			t.Errorf("%d results, want %d", len(got), maxWaiting)
		}
		if err := <-own; err != nil {
			t.Errorf("the leader's own command: %v", err)
		}
		stop()
		<-b.idle
		if _, err := b.ProposeOwn(t.Context(), []byte{1}); !errors.Is(err, kverr.ErrStopping) {
			t.Errorf("after the end: %v", err)
		}
	})
}

// While the state machine is far behind the log, clients' commands are refused.
func TestLaggingStateMachine(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var unapplied uint64
		b := newBatcher(nil, same, func() uint64 { return unapplied }, new(steps))
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // ends the wait at once
		for n, refused := range map[uint64]bool{0: false, maxUnapplied: false, maxUnapplied + 1: true} {
			unapplied = n
			if _, err := b.Propose(ctx, []byte{1}); overloaded(err) != refused {
				t.Errorf("%d entries unapplied: %v", n, err)
			}
		}
		if _, err := b.ProposeOwn(ctx, []byte{1}); errors.Is(err, kverr.ErrOverloaded) {
			t.Errorf("the leader's own command: %v", err)
		}
	})
}

// A command that is canceled before it is proposed is not done. Afterwards the outcome is unknown.
func TestCanceledCommand(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		e := newEntries()
		b := newBatcher(e.propose, same, none, new(steps))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := b.Propose(ctx, []byte{1}); kverr.From(err).Outcome != kverr.NotDone {
			t.Errorf("before it was proposed: %v", err)
		}
		start(t, b)
		ctx, cancel = context.WithCancel(t.Context())
		go func() { <-e.proposed; cancel() }()
		if _, err := b.Propose(ctx, []byte{2}); !errors.Is(err, kverr.ErrCanceled) || kverr.From(err).Outcome != kverr.Unknown {
			t.Errorf("after it was proposed: %v", err)
		}
		close(e.release)
	})
}

// A failed entry fails all its batches.
func TestFailedEntry(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		b := newBatcher(func(data []byte) raft.ApplyFuture { return future{err: raft.ErrLeadershipLost} }, same, none, new(steps))
		start(t, b)
		if _, err := b.Propose(t.Context(), []byte{1}); !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("error %v", err)
		}
	})
}

// A trace of a write begins when it was queued.
func TestTraceOfWrite(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var trace steps
		b := newBatcher(func(data []byte) raft.ApplyFuture { return future{command: data} }, same, none, &trace)
		start(t, b)
		before := time.Now().UnixNano()
		if _, err := b.Propose(t.Context(), []byte{3}); err != nil {
			t.Fatal(err)
		}
		trace.mu.Lock() // the steps are written before the answer
		defer trace.mu.Unlock()
		at := before
		for i, kind := range []kvv1.TraceStep_Kind{kvv1.TraceStep_KIND_QUEUED, kvv1.TraceStep_KIND_PROPOSED, kvv1.TraceStep_KIND_ANSWERED} {
			if len(trace.all) != 3 {
				t.Fatalf("steps %v", trace.all)
			}
			s := trace.all[i]
			if s.GetKind() != kind || s.GetWallNs() < at || s.GetFirstIndex() != 7 || s.GetLastRevision() != 3 {
				t.Errorf("step %d is %v", i, s)
			}
			at = s.GetWallNs()
		}
	})
}

// Propose proposes a batch of one command and returns its result.
func (b *batcher) Propose(ctx context.Context, command []byte) (fsm.Result, error) {
	return await(ctx, command, b.ProposeBatch)
}

// A caller repeats a write that is reported as not done. After these errors, the entry may still be committed.
func TestWriteThatMayBeCommittedHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newLeader(t)
		for _, failure := range []error{raft.ErrLeadershipLost, raft.ErrRaftShutdown, errors.New("the disk is full")} {
			propose := func([]byte) raft.ApplyFuture { return future{err: failure} }
			b := newBatcher(propose, m.translate, none, new(steps))
			start(t, b)
			if _, err := b.Propose(t.Context(), []byte{1}); err == nil || kverr.From(err).Outcome != kverr.Unknown {
				t.Errorf("after %q the outcome must be unknown, but the result is: %v", failure, err)
			}
		}
	})
}

// The call ends while its command waits in the queue. The caller may now repeat the write.
func TestWriteThatWasReportedAsNotDoneIsNeverProposed(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		e := newEntries()
		close(e.release)
		b := newBatcher(e.propose, same, none, new(steps))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := b.ProposeOwn(ctx, []byte{1}); kverr.From(err).Outcome != kverr.NotDone {
			t.Fatalf("a write that only waited ends with %v", err)
		}
		start(t, b)
		_, err := b.ProposeOwn(t.Context(), []byte{2})
		must.NoError(t, err)
		if entry := <-e.proposed; entry[0] != 2 {
			t.Errorf("command 1 was reported as not done, but the first entry has the commands %v", entry)
		}
	})
}
