package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"github.com/cenkalti/backoff/v7"

	"kv/client/internal/etcd"
	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// firstMessageTimeout bounds an attempt to open a stream whose first message comes at once.
	firstMessageTimeout = 2 * time.Second
	// watchPulse is the longest time between two messages from a member. A watch looks for another
	// member after four of them without a message, and at least minSilence.
	watchPulse = time.Second
	minSilence = time.Second
	// Beyond maxPulses open watches, those of a client are quiet: they ask for a message every quietPulse, and share
	// one request to their member every watchPulse.
	maxPulses  = 16
	quietPulse = time.Minute
)

// Changes are the changes that a watch delivers at a time.
type Changes struct {
	// Revision is how far the watch has come: all changes up to it have been delivered. To continue
	// elsewhere, watch FromRevision(Revision + 1).
	Revision uint64
	// Changes are in the order of their revisions, and all of a revision together. There are none
	// in the notices of the option Progress.
	Changes []Change
	// Behind: the member has not applied what the leader had committed a few seconds ago, or it does not hear from a
	// leader. Backlog: the link or the receiver is too slow. The member has later revisions that it has not yet sent,
	// or the message has waited for more than 2 s on its way. In both cases, the changes may be old. With members
	// before kv 0.13.0, neither is set. On etcd, only Behind is set, and only with AvoidLag.
	Behind, Backlog bool
}

// Watch follows the changes of keys. If a member or a connection fails, it continues on another
// member after the last revision that it has delivered, without gaps or duplicates.
//
// A Watch is for one goroutine, except for Close, and has no goroutine of its own: flow control
// makes the member wait for a slow receiver. If a change that the receiver still needs may have been
// compacted, the watch fails with ErrCompacted. Iterate it to the end, or close it.
type Watch struct {
	// Header is that of the first answer. The watch delivers the changes after its Revision.
	Header

	client   *Client
	user     context.Context // of Watch
	ctx      context.Context // ends with Close as well
	cancel   context.CancelFunc
	req      *kvv1.WatchRequest
	at       string
	progress time.Duration // of the option; 0 for none
	silence  time.Duration // the longest time without a message
	assembly assembly
	yielded  time.Time // the last time
	waits    *backoff.ExponentialBackOff
	used     bool
	stream   *route.Stream[kvv1.WatchResponse] // ends with ctx; replaced when the watch continues on another member
	report   func(error)                       // see OnAttempt
	avoidLag bool
	lagging  laggingMembers
	transit  transit // of stream
}

// Watch follows the changes of the keys in a range; the zero Range is all keys. It returns when a
// member has begun to watch. Only ctx bounds the watch and the search for a member, not the
// client's timeout.
//
// Errors: ErrCompacted, whose kverr.Error.Revision is the oldest revision that is kept,
// ErrOverloaded if the connection or the member has as many watches as it allows,
// ErrMemberNotFound and ErrUnreachable with WatchAt, and those of wrong addresses, such as
// ErrNotKV.
func (c *Client) Watch(ctx context.Context, keys Range, opts ...WatchOption) (*Watch, error) {
	return c.watch(ctx, &kvv1.WatchRequest{Range: keys.proto()}, opts)
}

// WatchKey follows the changes of one key, as Watch does.
func (c *Client) WatchKey(ctx context.Context, key string, opts ...WatchOption) (*Watch, error) {
	if key == "" {
		return nil, ErrEmptyKey
	}
	return c.watch(ctx, &kvv1.WatchRequest{Key: []byte(key)}, opts)
}

func (c *Client) watch(ctx context.Context, req *kvv1.WatchRequest, opts []WatchOption) (*Watch, error) {
	o, err := apply("Watch", opts)
	if err != nil {
		return nil, err
	}
	pulse := watchPulse
	switch {
	case o.progress != 0 && o.progress < 100*time.Millisecond:
		return nil, ErrInvalid.Withf("the progress interval is %v, but must be at least 100ms", o.progress)
	case o.progress > 0:
		pulse = min(pulse, o.progress)
	case c.watches.Load() >= maxPulses:
		pulse = quietPulse
	}
	req.Prev, req.KeysOnly, req.NoPuts, req.NoDeletes = o.prev, o.keysOnly, o.noPuts, o.noDeletes
	req.ProgressMs, req.Consistency = uint64(pulse.Milliseconds()), consistency(o.stale)
	w := &Watch{client: c, user: ctx, req: req, at: o.at, progress: o.progress, silence: max(4*pulse, minSilence), yielded: time.Now(),
		waits: &backoff.ExponentialBackOff{InitialInterval: 20 * time.Millisecond, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: time.Second}}
	w.avoidLag, w.report = o.avoidLag, func(error) {}
	if o.onAttempt != nil {
		w.report = *o.onAttempt
	}
	if o.from > 0 {
		w.assembly = assembly{begun: true, done: o.from - 1}
	}
	if o.avoidLag {
		ctx = etcd.ProbingLag(ctx)
	}
	w.ctx, w.cancel = context.WithCancel(ctx)
	c.watches.Add(1)
	context.AfterFunc(w.ctx, func() { c.watches.Add(-1) })
	if err := w.open(); err != nil {
		w.Close()
		return nil, err
	}
	w.Header = headerOf(w.stream.First.GetHeader())
	return w, nil
}

// open begins to watch at some member, after the last delivered revision.
func (w *Watch) open() error {
	w.req.StartRevision = w.assembly.start()
	local := w.req.StartRevision != 0 || w.req.Consistency == kvv1.Consistency_CONSISTENCY_STALE
	o := route.Options{At: w.at, Local: local, AttemptTimeout: min(firstMessageTimeout, w.client.cfg.Timeout)}
	o.Resumes, o.Cluster = w.stream != nil, w.ClusterID
	o.Last, o.RoundFailed = w.lagging.addresses, w.report
	s, err := w.client.router.Open[kvv1.WatchResponse](w.ctx, o, kvv1.KV_Watch_FullMethodName, w.req)
	if err != nil {
		return err
	}
	if w.req.ProgressMs == uint64(quietPulse.Milliseconds()) {
		s.Monitor(w.client.router, 4*watchPulse)
	}
	w.assembly.add(s.First) // which has no changes
	w.stream, w.transit = s, transit{}
	w.transit.note(s.First, time.Now())
	w.report(nil)
	return nil
}

// All yields the changes. It can be used once; leaving it closes the watch. It ends without an
// error after Close, and otherwise with one, which comes with zero Changes: ErrCanceled or
// ErrTimeout when ctx has ended, or an error of Watch.
func (w *Watch) All() iter.Seq2[Changes, error] {
	return func(yield func(Changes, error) bool) {
		defer w.Close()
		if w.used {
			yield(Changes{}, ErrInvalid.Withf("a watch can be iterated only once"))
			return
		}
		w.used = true
		for {
			message, err := w.receive()
			if err != nil {
				if err = w.resume(err); err == nil {
					continue
				}
				if w.user.Err() != nil || w.ctx.Err() == nil { // else it was closed
					yield(Changes{}, err)
				}
				return
			}
			w.waits.Reset()
			w.transit.note(message, time.Now())
			changes, complete := w.assembly.add(message)
			changes.Backlog = changes.Backlog || w.transit.delay > maxDelay
			if complete && (len(changes.Changes) > 0 || w.noticeDue()) {
				if !yield(changes, nil) {
					return
				}
				w.yielded = time.Now()
			}
		}
	}
}

// receive returns the next message of the stream, or why the watch must resume.
func (w *Watch) receive() (*kvv1.WatchResponse, error) {
	if w.lagging.shouldLeave {
		w.lagging.leave(w.stream.Address)
		w.stream.Close()
		if err := w.open(); err != nil {
			return nil, err
		}
	}
	message, err := w.stream.Recv(w.silence)
	if err == nil && w.avoidLag {
		w.lagging.note(message)
	}
	return message, err
}

// noticeDue reports whether a notice of the option Progress is due. A member sends more of them if
// the option asks for few.
func (w *Watch) noticeDue() bool {
	return w.progress > 0 && (w.progress <= watchPulse || time.Since(w.yielded) >= w.progress-watchPulse/2)
}

// resume continues on another member after the stream has ended with err. It returns an error if that
// is not possible.
func (w *Watch) resume(err error) error {
	address := w.stream.Address
	w.stream.Close()
	if errors.Is(err, io.EOF) {
		err = ErrLostConnection.Withf("%s closed the watch", address).WithOutcome(NotDone)
	}
	for again := true; again; again = w.at != "" && errors.Is(err, ErrUnreachable) { // the only member may be restarting
		w.client.cfg.Logger.Debug("resume the watch", "address", address, "after", w.assembly.done, "error", err)
		w.report(err)
		if err = w.client.router.Resume(w.ctx, address, err, w.waits.NextBackOff()); err == nil {
			err = w.open()
		}
	}
	if w.user.Err() != nil {
		return kverr.From(w.user.Err()).Withf("the watch ended").WithOutcome(NotDone).WithCause(w.user.Err())
	}
	return err
}

// Close ends the watch. It may be called at any time, from any goroutine and repeatedly.
func (w *Watch) Close() { w.cancel() }

// assembly puts the messages of a watch together to whole revisions. It holds at most one revision
// that is incomplete, and does no I/O.
type assembly struct {
	begun bool
	done  uint64   // all changes up to this revision were delivered, if begun
	part  []Change // later than done, and incomplete
}

// start returns the revision from which to watch, 0 for the next one. An incomplete revision is
// sent again.
func (a *assembly) start() uint64 {
	a.part = nil
	if !a.begun {
		return 0
	}
	return a.done + 1
}

// add returns the changes that are complete with a message. It reports false if the message
// completes no revision.
func (a *assembly) add(m *kvv1.WatchResponse) (Changes, bool) {
	upTo := m.GetHeader().GetRevision()
	if !a.begun {
		a.begun, a.done = true, upTo
	}
	for _, c := range m.GetChanges() {
		if c.GetKv().GetModRevision() > a.done {
			a.part = append(a.part, changeOf(c))
		}
	}
	if m.GetMore() {
		upTo-- // the next message has more changes of it
	}
	n := 0
	for n < len(a.part) && a.part[n].KV.ModRevision <= upTo {
		n++
	}
	a.done = max(a.done, upTo)
	out := Changes{Revision: a.done, Changes: a.part[:n:n], Behind: m.GetBehind(), Backlog: m.GetBacklog()}
	a.part = a.part[n:]
	return out, n > 0 || !m.GetMore()
}
