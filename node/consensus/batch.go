package consensus

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/fsm"
	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Bounds of group commit.
const (
	// MaxEntryCommands and MaxEntryBytes close a log entry: no further batch joins it. A
	// single batch may be larger.
	MaxEntryCommands = 4096
	MaxEntryBytes    = 512 << 10
	// MaxInFlight is how many entries may wait for a majority: the next one is gathered and
	// written while the followers write the last.
	MaxInFlight = 4
	// MaxInFlightFar is that bound if the majority is far away; see awaitTurn.
	MaxInFlightFar = speed.MaxOverlap
	// maxWaiting is how many commands may wait to be proposed. More are refused.
	maxWaiting = 8192
	// maxUnapplied is how many committed entries may wait for the state machine before
	// further batches are refused. They would wait too, and all reads behind them.
	maxUnapplied = 5000
)

// Batch is commands that are proposed together. They become part of one log entry, with
// whatever else waits at that moment. A single write is a batch of one.
type Batch struct {
	// Data is the encoded commands, one after the other, and Ends is where in Data each of
	// them ends. Neither may change after the batch was handed over.
	Data []byte
	Ends []int
	// Claim is called once for each command right before it is proposed, or when it will never
	// be. It returns false if the command was canceled: it is left out and not done. Nil claims
	// all.
	Claim func(i int) bool
	// Done is called once, with a result for each command; the result of one that was not
	// claimed is zero. With an error there are no results. It must not block.
	Done func(results []fsm.Result, err error)

	queued    time.Time // zero unless there is a trace
	claimed   int       // how many commands
	unclaimed []bool    // by command; nil if all are claimed
}

func (b *Batch) claim() {
	b.claimed = len(b.Ends)
	for i := range b.Ends {
		if b.Claim == nil || b.Claim(i) {
			continue
		}
		if b.unclaimed == nil {
			b.unclaimed = make([]bool, len(b.Ends))
		}
		b.unclaimed[i] = true
		b.claimed--
	}
}

// appendTo appends the claimed commands to a log entry. The first batch of an entry is
// not copied.
func (b *Batch) appendTo(entry []byte) []byte {
	switch {
	case b.unclaimed == nil && entry == nil:
		return b.Data
	case b.unclaimed == nil:
		return append(entry, b.Data...)
	}
	start := 0
	for i, end := range b.Ends {
		if !b.unclaimed[i] {
			entry = append(entry, b.Data[start:end]...)
		}
		start = end
	}
	return entry
}

// complete hands over the results of the claimed commands.
func (b *Batch) complete(results []fsm.Result) {
	if b.unclaimed != nil {
		all := make([]fsm.Result, len(b.Ends))
		for i := range all {
			if !b.unclaimed[i] {
				all[i], results = results[0], results[1:]
			}
		}
		results = all
	}
	b.Done(results, nil)
}

// fail ends a batch that was not proposed.
func (b *Batch) fail(err error) {
	b.claim()
	b.Done(nil, err)
}

// batcher turns the batches that wait at one moment into one log entry: one fsync, one
// round to the followers, one apply for all of them. A batch that is alone never waits.
type batcher struct {
	propose func(entry []byte) raft.ApplyFuture
	// convert turns the library's errors into those of kverr.
	convert func(error) error
	// unapplied returns how many committed entries the state machine has still to apply.
	unapplied func() uint64
	observer  Observer
	// pace returns how closely entries may follow each other beyond MaxInFlight, zero for not at all.
	pace func() time.Duration

	queue    chan *Batch
	inFlight chan entry
	open     atomic.Int64  // entries that are proposed and not completed
	freed    chan struct{} // buffered by one: open has fallen
	waiting  atomic.Int64  // commands in queue
	closed   chan struct{} // closed when nothing more is proposed
	idle     chan struct{} // closed when, after that, every batch is done
}

// entry is a proposed log entry.
type entry struct {
	future   raft.ApplyFuture
	batches  []*Batch
	proposed time.Time // zero unless there is a trace
}

func newBatcher(propose func(entry []byte) raft.ApplyFuture, convert func(error) error, unapplied func() uint64, observer Observer) *batcher {
	return &batcher{
		propose:   propose,
		convert:   convert,
		unapplied: unapplied,
		observer:  observer,
		queue:     make(chan *Batch, maxWaiting),
		pace:      func() time.Duration { return 0 },
		inFlight:  make(chan entry, MaxInFlightFar),
		freed:     make(chan struct{}, 1),
		closed:    make(chan struct{}),
		idle:      make(chan struct{}),
	}
}

// ProposeBatch proposes a batch of clients' commands. Batch.Done tells the outcome, maybe
// before ProposeBatch returns. Errors: ErrOverloaded and ErrStopping, with which nothing
// was done, and those of Raft.
func (b *batcher) ProposeBatch(batch *Batch) {
	if b.unapplied() > maxUnapplied {
		batch.fail(kverr.Overloaded("too many committed entries are waiting to be applied"))
		return
	}
	if n := int64(len(batch.Ends)); b.waiting.Add(n) > maxWaiting {
		b.waiting.Add(-n)
		batch.fail(kverr.Overloaded("too many writes are waiting"))
		return
	}
	b.enqueue(context.Background(), batch) // there is room, since a batch has at least one command
}

// ProposeOwn proposes a command of the leader's own and returns its result once it is applied. Instead of
// being refused for overload, the command waits. If ctx ends, the error says whether it may still be done.
func (b *batcher) ProposeOwn(ctx context.Context, command []byte) (fsm.Result, error) {
	return await(ctx, command, func(batch *Batch) {
		b.waiting.Add(1)
		b.enqueue(ctx, batch)
	})
}

// await proposes a batch of one command and waits for the result.
func await(ctx context.Context, command []byte, propose func(*Batch)) (fsm.Result, error) {
	type outcome struct {
		result fsm.Result
		err    error
	}
	var decided atomic.Bool // set when ctx ends or the command is claimed, whichever is first
	done := make(chan outcome, 1)
	propose(&Batch{
		Data:  command,
		Ends:  []int{len(command)},
		Claim: func(int) bool { return decided.CompareAndSwap(false, true) },
		Done: func(results []fsm.Result, err error) {
			if err != nil {
				done <- outcome{err: err}
			} else {
				done <- outcome{result: results[0]}
			}
		},
	})
	select {
	case o := <-done:
		return o.result, o.err
	case <-ctx.Done():
		if decided.CompareAndSwap(false, true) {
			return fsm.Result{}, notProposed(ctx)
		}
	}
	select {
	case o := <-done:
		return o.result, o.err
	default:
		return fsm.Result{}, kverr.From(ctx.Err())
	}
}

// enqueue puts a batch, which waiting counts already, into the queue. If ctx ends first
// the batch fails.
func (b *batcher) enqueue(ctx context.Context, batch *Batch) {
	if b.observer.Tracing() {
		batch.queued = time.Now()
	}
	select {
	case b.queue <- batch:
		if wait.IsClosed(b.closed) { // run may have looked into the queue for the last time
			b.drain()
		}
	case <-b.closed:
		b.waiting.Add(-int64(len(batch.Ends)))
		batch.fail(kverr.ErrStopping)
	case <-ctx.Done():
		b.waiting.Add(-int64(len(batch.Ends)))
		batch.fail(notProposed(ctx))
	}
}

// notProposed is the error of a command whose ctx ended before it was proposed.
func notProposed(ctx context.Context) error {
	return kverr.From(ctx.Err()).Withf("the call ended before the write was proposed").WithOutcome(kverr.NotDone)
}

// drain fails what is in the queue.
func (b *batcher) drain() {
	for {
		select {
		case batch := <-b.queue:
			b.waiting.Add(-int64(len(batch.Ends)))
			batch.fail(kverr.ErrStopping)
		default:
			return
		}
	}
}

// run gathers and proposes entries until ctx ends, and returns when every batch is done.
func (b *batcher) run(ctx context.Context) {
	go b.completeAll()
	for ctx.Err() == nil { // select picks at random if both are ready
		select {
		case first := <-b.queue:
			if e, data := b.gather(first); len(data) > 0 {
				e.future = b.propose(data)
				b.open.Add(1)
				b.inFlight <- e
				b.awaitTurn(ctx)
			}
		case <-ctx.Done():
		}
	}
	close(b.closed)
	b.drain()
	close(b.inFlight)
	<-b.idle
}

// awaitTurn returns when another entry may be proposed. Those beyond MaxInFlight are spread over the round trip: a higher
// bound alone would be used up by a burst, and the next write would wait for the first answer.
func (b *batcher) awaitTurn(ctx context.Context) {
	if b.open.Load() < MaxInFlight {
		return
	}
	var due <-chan time.Time
	if interval := b.pace(); interval > 0 {
		due = time.After(interval)
	}
	for limit := int64(MaxInFlight); b.open.Load() >= limit; {
		select {
		case <-b.freed:
		case <-due:
			limit = MaxInFlightFar
		case <-ctx.Done():
			return
		}
	}
}

// gather makes a log entry of the first batch and all that wait behind it. Goroutines
// that are ready to run go first, since they may be about to add a batch, such as those of
// calls that arrived together. No time passes if there are none.
func (b *batcher) gather(first *Batch) (e entry, data []byte) {
	for before, now := -1, len(b.queue); now != before; {
		runtime.Gosched()
		before, now = now, len(b.queue)
	}
	commands, size := 0, 0
	for next := first; next != nil; {
		e.batches = append(e.batches, next)
		commands, size = commands+len(next.Ends), size+len(next.Data)
		b.waiting.Add(-int64(len(next.Ends)))
		next = nil
		if commands < MaxEntryCommands && size < MaxEntryBytes {
			select {
			case next = <-b.queue:
			default:
			}
		}
	}
	if len(e.batches) > 1 {
		data = make([]byte, 0, size)
	}
	claimed := e.batches[:0]
	for _, batch := range e.batches {
		if batch.claim(); batch.claimed == 0 {
			batch.complete(nil)
			continue
		}
		data = batch.appendTo(data)
		claimed = append(claimed, batch)
	}
	e.batches = claimed
	if b.observer.Tracing() {
		e.proposed = time.Now()
	}
	return e, data
}

// completeAll completes the batches of each entry once it is applied, in order.
func (b *batcher) completeAll() {
	defer close(b.idle)
	for e := range b.inFlight {
		results, err := e.results()
		err = b.convert(err)
		for _, batch := range e.batches {
			if err != nil {
				batch.Done(nil, err)
				continue
			}
			own := results[:batch.claimed:batch.claimed]
			results = results[batch.claimed:]
			if b.observer.Tracing() {
				b.trace(&e, batch, own)
			}
			batch.complete(own)
		}
		b.open.Add(-1)
		wait.Nudge(b.freed)
	}
}

// results waits until the entry is applied here.
func (e *entry) results() ([]fsm.Result, error) {
	if err := e.future.Error(); err != nil {
		return nil, err
	}
	commands := 0
	for _, batch := range e.batches {
		commands += batch.claimed
	}
	switch r := e.future.Response().(type) {
	case []fsm.Result:
		if len(r) == commands {
			return r, nil
		}
		return nil, fmt.Errorf("the state machine returned %d results for %d commands", len(r), commands)
	case error:
		return nil, r
	default:
		return nil, fmt.Errorf("the state machine returned a %T", r)
	}
}

// trace reports when a batch was queued, proposed and answered.
func (b *batcher) trace(e *entry, batch *Batch, results []fsm.Result) {
	var first, last uint64 // revisions
	for i := range results {
		if r := results[i].Revision; r != 0 {
			if first == 0 {
				first = r
			}
			first, last = min(first, r), max(last, r)
		}
	}
	for _, step := range []struct {
		kind kvv1.TraceStep_Kind
		at   time.Time
	}{
		{kvv1.TraceStep_KIND_QUEUED, batch.queued},
		{kvv1.TraceStep_KIND_PROPOSED, e.proposed},
		{kvv1.TraceStep_KIND_ANSWERED, time.Now()},
	} {
		if !step.at.IsZero() {
			b.observer.Step(&kvv1.TraceStep{Kind: step.kind, WallNs: step.at.UnixNano(),
				FirstIndex: e.future.Index(), LastIndex: e.future.Index(), FirstRevision: first, LastRevision: last})
		}
	}
}
