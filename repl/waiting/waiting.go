// Package waiting tells a person for whom or what their command is waiting, in one line that stands only during the
// wait. If the command then fails, it puts the cause at the beginning of the error.
//
// The client reports each of its waits, so most commands need no code for this. A command that waits for something else
// calls For. The line is erased before a wait returns to its caller, so the caller can print at once. Whatever else
// takes the terminal, such as a question, a program or a pager, calls Hold first.
package waiting

import (
	"context"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

const (
	// showAfter is how long a person waits before the line appears.
	showAfter = time.Second
	// long is the time from which a wait is long. The search for its cause begins then. If long waits follow each
	// other within that time, as the steps of `health` do, the person sees them as one wait.
	long = 500 * time.Millisecond
	// redrawEvery and lookEvery are the times between two drawings of the line, and between two looks at the cluster.
	redrawEvery, lookEvery = 100 * time.Millisecond, 500 * time.Millisecond
)

// Line is the waiting line of one command. Its methods are safe for concurrent use, and those of a nil Line do nothing.
type Line struct {
	env     *command.Env
	cancel  context.CancelFunc
	running sync.WaitGroup
	wake    chan struct{} // buffered by one: a wait has begun

	// metPreparation reports whether a lesson or `arrange` has worked on the cluster while the command ran.
	metPreparation func() bool

	measure    sync.Once // begins to fill roundTrips
	roundTrips condition.RoundTrips

	mu     sync.Mutex // guards all below
	screen screen
	waits  []*wait // that have not ended, the oldest first
	holds  int
	// lastLong is the last long wait that has ended, and failed the last wait that has failed. Each may be nil.
	lastLong, failed *wait
	looking          bool
	condition        *condition.Condition // of the last look; nil before the first
}

// wait is one wait of a command.
type wait struct {
	// until is the argument of For.
	until string
	// member and addresses are those of client.ObserveWaits.
	member    string
	addresses []string

	began, ended time.Time
	since        time.Time // when the person began to wait, which may be earlier than began

	shown *condition.Condition // from which the line was last drawn for this wait; nil for none
}

type lineKey struct{}

// Begin returns the line of a command, and the context for that command. out is where a person reads. Without a person
// it is nil, and so is the Line. The caller must call End.
func Begin(ctx context.Context, env *command.Env, out *print.Printer, style Style) (context.Context, *Line) {
	if out == nil {
		return Off(ctx), nil
	}
	l := &Line{env: env, screen: screen{out: out, env: env, style: style}, wake: make(chan struct{}, 1)}
	l.metPreparation = env.State.Preparations.Watch()
	drawing, cancel := context.WithCancel(context.WithoutCancel(ctx)) // after Ctrl-C, a command may still have to wait
	l.cancel = cancel
	l.running.Go(func() { l.draw(drawing) })
	ctx = client.ObserveWaits(ctx, func(member string, addresses []string) func(error) {
		return l.begin(&wait{member: member, addresses: addresses})
	})
	return context.WithValue(ctx, lineKey{}, l), l
}

// Off returns a context whose waits are not shown, such as those of a load that runs beside the command.
func Off(ctx context.Context) context.Context {
	return context.WithValue(client.ObserveWaits(ctx, nil), lineKey{}, (*Line)(nil))
}

func lineIn(ctx context.Context) *Line {
	l, _ := ctx.Value(lineKey{}).(*Line)
	return l
}

// Attended reports whether a person is waiting for the command of a context, and will read its answer.
func Attended(ctx context.Context) bool { return lineIn(ctx) != nil }

// For says that the command of a context waits for something else than a request, until end is called. until completes
// "waiting", as in "until n1 has stopped". If it is "", the line says what a write would be waiting for. The command
// must print only through its Env meanwhile.
func For(ctx context.Context, until string) (end func()) {
	ended := lineIn(ctx).begin(&wait{until: until})
	return func() { ended(nil) }
}

// Hold keeps the line of a context off the terminal until release is called.
func Hold(ctx context.Context) (release func()) {
	l := lineIn(ctx)
	if l == nil {
		return func() {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holds++
	l.screen.erase()
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.holds, l.lastLong = l.holds-1, nil
		for _, w := range l.waits {
			w.since = time.Now()
		}
	})
}

// End removes the line for good.
func (l *Line) End() {
	if l == nil {
		return
	}
	l.cancel()
	l.running.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.screen.erase()
}

// begin notes a wait, until ended is called.
func (l *Line) begin(w *wait) (ended func(error)) {
	if l == nil {
		return func(error) {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	w.began = time.Now()
	w.since = w.began
	if last := l.lastLong; last != nil && w.began.Sub(last.ended) < long {
		w.since = last.since
	}
	l.waits = append(l.waits, w)
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return func(err error) { l.end(w, err) }
}

func (l *Line) end(w *wait, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w.ended = time.Now()
	if w.ended.Sub(w.began) >= long {
		l.lastLong = w
	}
	if err != nil {
		l.failed = w
	}
	if l.waits[0] == w {
		l.screen.erase()
	}
	l.waits = slices.DeleteFunc(l.waits, func(other *wait) bool { return other == w })
}

// draw keeps the line up to date until ctx ends. It sleeps while nothing waits.
func (l *Line) draw(ctx context.Context) {
	for {
		var again <-chan time.Time
		wake := l.wake
		if l.update(ctx) {
			again, wake = time.After(redrawEvery), nil
		}
		select {
		case <-again:
		case <-wake:
		case <-ctx.Done():
			return
		}
	}
}

// update shows the oldest wait if it has lasted long enough. It reports whether there is a wait.
func (l *Line) update(ctx context.Context) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waits) == 0 {
		return false
	}
	w := l.waits[0]
	if l.holds > 0 || time.Since(w.began) < long {
		return true
	}
	if !l.looking && w.until == "" && l.isOfSession(w) {
		l.looking = true
		l.running.Go(func() { l.look(ctx) })
	}
	if waited := time.Since(w.since); waited >= showAfter {
		text, advice := l.text(w)
		l.screen.show(text, advice, waited)
	}
	return true
}

// look finds out what condition the cluster is in, and then keeps the next look away for a moment.
func (l *Line) look(ctx context.Context) {
	lookout := condition.In(l.env)
	c, isRecent := lookout.Recent(lookEvery)
	if !isRecent {
		c, _ = lookout.Look(ctx, l.env) // the condition says if no member answers
	}
	if c.Outlook() == condition.NoLeader && !c.IsEtcd && l.env.Playground == nil { // a playground knows its links
		l.measure.Do(func() {
			l.running.Go(func() { l.roundTrips.Measure(ctx, l.env.Client, c) })
		})
	}
	l.mu.Lock()
	l.condition = new(l.roundTrips.AddTo(c))
	l.mu.Unlock()
	select {
	case <-time.After(lookEvery):
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.looking = false
}

// isOfSession reports whether a wait is for the cluster of the session. `copy` and `compare` also wait for others.
func (l *Line) isOfSession(w *wait) bool {
	if l.env.Client == nil {
		return false
	}
	own := l.env.Client.Addresses()
	return len(w.addresses) == 0 ||
		slices.ContainsFunc(w.addresses, func(a string) bool { return slices.Contains(own, a) })
}
