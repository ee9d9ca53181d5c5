// Package load puts load on a store and measures how it does. It is the engine of `kv bench`
// and of the shell's commands load and chaos.
//
// In a closed loop (no Rate) each client begins an operation when its last one has ended. In an
// open loop operations are due at fixed times, whatever the store does, and latency counts from
// that time: a store that stalls cannot hold back the operations that would have shown it
// (coordinated omission).
//
// An operation counts if it is due within the measured time, however late it ends. It is either
// a result or an error; only results have a latency and count as throughput.
package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/repl/check"
)

// Config describes a load.
type Config struct {
	// KV are connections to a kv cluster, which the clients share. Their timeout bounds each
	// operation. The caller closes them after the load.
	KV []*client.Client
	// Targets are connections to another store, and replace KV.
	Targets []Target

	// Clients is the number of operations that may run at the same time, 1 or more.
	Clients int
	Mix     Mix
	// Keys is the number of keys, 1 or more. They are named Prefix and a number, padded with
	// zeros to KeyBytes; 0 does not pad.
	Keys, KeyBytes int
	Prefix         string
	// ValueBytes is the length of the values, which are random.
	ValueBytes int
	// Skew above 1 chooses keys by Zipf's law with this exponent; 0 chooses all equally often.
	Skew float64
	// Stale lets gets and lists return stale data.
	Stale bool

	// Rate is the number of operations a second in an open loop; 0 makes a closed loop.
	Rate float64
	// Backlog is how many operations may wait for a free client in an open loop. More are
	// dropped, and counted. 0 means one second's.
	Backlog int
	// Warmup precedes the measured time, Duration. A Duration of 0 lasts until Stop.
	Warmup, Duration time.Duration
	// Preload puts each key once before.
	Preload bool
	// Seed decides keys, values and the order of operations of each client.
	Seed uint64

	// History, if not nil, records every get and write. The keys must be new. Values are then short and unique, a txn has up to three keys, and a third of the
	// reads, or all stale ones, ask a random member.
	History *check.History
	// LargeValueBytes is the length to which every tenth value of a load with a History is padded.
	LargeValueBytes int

	// Progress, if not nil, is called each second, by one goroutine.
	Progress func(Progress)
	// AtStart and AtEnd, if not nil, are called when the measured time begins, and after it
	// when no operation runs any more.
	AtStart, AtEnd func()
}

// ErrConfig reports a configuration that cannot be run.
var ErrConfig = errors.New("invalid load")

func (c *Config) check() error {
	invalid := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", ErrConfig, fmt.Sprintf(format, args...))
	}
	switch {
	case len(c.KV)+len(c.Targets) == 0:
		return invalid("no connections")
	case c.Clients < 1 || c.Clients > maxClients:
		return invalid("%d clients; give 1 to %d", c.Clients, maxClients)
	case c.Mix.total() == 0:
		return invalid("the mix is empty")
	case c.Keys < 1 || c.Keys > maxKeys:
		return invalid("%d keys; give 1 to %d", c.Keys, maxKeys)
	case c.KeyBytes != 0 && c.KeyBytes < c.minKeyBytes():
		return invalid("%d keys need at least %d bytes each, not %d", c.Keys, c.minKeyBytes(), c.KeyBytes)
	case max(c.KeyBytes, c.minKeyBytes()) > min(maxBytes, maxTotalBytes/max(c.Keys, c.Clients)):
		return invalid("keys of that size; give at most 16 MiB for one, and 256 MiB for all keys or clients")
	case c.ValueBytes < 0 || c.ValueBytes > min(maxBytes, maxTotalBytes/c.Clients):
		return invalid("values of %d bytes; give at most 16 MiB for one, and 256 MiB for all clients", c.ValueBytes)
	case c.Skew != 0 && !(c.Skew > 1 && c.Skew <= maxSkew):
		return invalid("a skew of %v; give more than 1, and at most %d", c.Skew, maxSkew)
	case !(c.Rate >= 0 && c.Rate <= maxRate):
		return invalid("%v operations a second; give at most %d", c.Rate, maxRate)
	case c.Backlog < 0 || c.Backlog > maxRate:
		return invalid("a backlog of %d; give at most %d", c.Backlog, maxRate)
	case c.Warmup < 0 || c.Duration < 0:
		return invalid("a warm-up of %s and a duration of %s", c.Warmup, c.Duration)
	}
	return nil
}

const (
	// endless is the duration of a load without one.
	endless = 10 * 365 * 24 * time.Hour
	// errorPause is how long a client of a closed loop waits after an error, so that it does not
	// flood a store that refuses at once.
	errorPause = 10 * time.Millisecond
	// minPreloaders is the least number of clients that preload.
	minPreloaders = 64
)

// Load is a running load. Its methods are safe for concurrent use.
type Load struct {
	cfg     Config
	ctx     context.Context // ends the load
	cancel  context.CancelFunc
	targets []Target
	keys    []string
	values  [][]byte

	record   *record
	schedule *schedule // nil in a closed loop

	progressMu sync.Mutex
	progress   Progress // guarded by progressMu; of the last full second

	preloaded   atomic.Uint64 // keys
	preloadTime time.Duration
	start       time.Time     // of the warm-up
	begin, end  time.Duration // of the measured time, since start

	done  chan struct{} // closed when no operation runs any more
	ended time.Duration // when the load ended, since start; set before done is closed
}

// Run runs a load to its end. When ctx ends first, it ends the load and returns the results so
// far. An error means that nothing was measured; see Start.
func Run(ctx context.Context, cfg Config) (Report, error) {
	l, err := Start(ctx, cfg)
	if err != nil {
		return Report{}, err
	}
	defer context.AfterFunc(ctx, l.cancel)()
	<-l.done
	return l.Report(), nil
}

// Start starts a load, which runs until its Duration is over or Stop is called. Before that it
// preloads or, if it need not, reads a key: an error means that this failed, or ErrConfig. ctx
// bounds only this preparation.
func Start(ctx context.Context, cfg Config) (*Load, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	l := newLoad(cfg)
	stop := context.AfterFunc(ctx, l.cancel)
	defer stop()
	if err := l.prepare(); err != nil {
		l.cancel()
		return nil, err
	}
	l.start = time.Now()
	go l.run()
	return l, nil
}

func newLoad(cfg Config) *Load {
	begin, end := cfg.Warmup, cfg.Warmup+cfg.Duration
	if cfg.Duration == 0 {
		end = endless
	}
	l := &Load{
		cfg: cfg, targets: cfg.Targets, keys: makeKeys(&cfg), values: makeValues(cfg.ValueBytes, cfg.Seed),
		record: newRecord(begin, end), begin: begin, end: end, done: make(chan struct{}),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	if cfg.Rate > 0 {
		l.schedule = newSchedule(cfg.Rate, cfg.Backlog, begin, end)
	}
	return l
}

// Stop ends the load and returns its results. It waits for the operations that run; with a
// History it cancels them, and does not count them.
func (l *Load) Stop() Report {
	l.cancel()
	<-l.done
	return l.Report()
}

func (l *Load) target(client int) Target { return l.targets[client%len(l.targets)] }

// prepare preloads, or reads a key to see whether the store answers.
func (l *Load) prepare() (err error) {
	if len(l.targets) == 0 {
		if l.targets, err = kvTargets(l.ctx, &l.cfg, l.keys); err != nil {
			return err
		}
	}
	if l.cfg.Preload {
		return l.preload()
	}
	if _, err = l.target(0)(l.ctx, Op{Kind: Get, Key: l.keys[0]}); err != nil {
		return fmt.Errorf("read a first key: %w", err)
	}
	return nil
}

// preload puts each key once. The first error ends it.
func (l *Load) preload() error {
	defer l.watch(phasePreload)()
	began := time.Now()
	ctx, cancel := context.WithCancelCause(l.ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	var next atomic.Int64
	for client := range max(l.cfg.Clients, minPreloaders) {
		all.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= len(l.keys) {
					return
				}
				op := Op{Kind: Put, Client: client, Number: i, Key: l.keys[i], Value: l.values[i%len(l.values)]}
				if _, err := l.target(client)(ctx, op); err != nil {
					cancel(fmt.Errorf("preload %s: %w", op.Key, err))
					return
				}
				l.preloaded.Add(1)
			}
		})
	}
	all.Wait()
	l.preloadTime = time.Since(began)
	return context.Cause(ctx)
}

// run runs the clients until the end of the load.
func (l *Load) run() {
	defer close(l.done)
	defer l.cancel()
	defer l.watch(phaseWarmup)()
	var all sync.WaitGroup
	for client := range l.cfg.Clients {
		all.Go(func() { l.client(client) })
	}
	measured := wait.Sleep(l.ctx, l.begin)
	if measured && l.cfg.AtStart != nil {
		l.cfg.AtStart()
	}
	wait.Sleep(l.ctx, l.end-time.Since(l.start))
	l.ended = min(time.Since(l.start), l.end)
	all.Wait()
	if measured && l.cfg.AtEnd != nil {
		l.cfg.AtEnd()
	}
}

// client performs operations until the end.
func (l *Load) client(number int) {
	ctx := context.Background() // a context that can be cancelled costs 5 % of the throughput of gets
	if l.cfg.History != nil {
		ctx = l.ctx
	}
	g := newGenerator(l, number)
	for l.ctx.Err() == nil {
		due := time.Since(l.start)
		if l.schedule != nil {
			now := due
			var ok bool
			due, ok = l.schedule.take(now)
			if !ok || (due > now && !wait.Sleep(l.ctx, due-now)) {
				return
			}
		} else if due >= l.end {
			return
		}
		if !l.perform(ctx, g.next(), due) && l.schedule == nil {
			wait.Sleep(l.ctx, errorPause)
		}
	}
}

// perform performs an operation that was due at a time since the start, and records how it
// ended. It returns false if it failed.
func (l *Load) perform(ctx context.Context, op Op, due time.Duration) bool {
	missed, err := l.target(op.Client)(ctx, op)
	now := time.Since(l.start)
	switch {
	case err == nil:
		l.record.result(op.Kind, due, now, missed)
		return true
	case ctx.Err() != nil: // ended with the load, which says nothing about the store
		return false
	}
	l.record.failure(op.Kind, due, failureOf(err))
	return false
}
