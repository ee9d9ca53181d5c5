package lab

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/node/playground"
	"kv/node/playground/faultnet"
	"kv/repl/command"
	"kv/repl/session"
	"kv/repl/state"
)

// This file delivers the held messages of a playground at a pace that a person can follow. It does what
// `deliver` and `elect` do, and lasts as long as messages are held.

const (
	// lookEvery bounds the time until routine messages pass a link that was repaired.
	lookEvery = 100 * time.Millisecond
	// slowTimeout is the timeout of a call that begins in slow motion.
	slowTimeout = 10 * time.Minute
	// remembered is the number of recent messages of which Motion knows whether they were routine.
	remembered = 1024
)

// Motion is the slow motion of a session. Its methods are safe for concurrent use.
type Motion struct {
	changing sync.Mutex         // held while the goroutines are started or ended
	cancel   context.CancelFunc // guarded by changing; ends them; nil before the first Start
	running  sync.WaitGroup

	mu           sync.Mutex          // guards all below
	cluster      *playground.Cluster // nil while there is no slow motion
	pace         time.Duration
	routine      [remembered]uint64   // the IDs of routine messages, each at ID % remembered
	lastNews     time.Time            // when a message that is not routine was last delivered or lost
	campaigns    map[string]time.Time // when each node last asked for votes
	slowClient   *client.Client       // nil until it is needed
	original     *client.Client       // of which slowClient is a clone
	usualTimeout bool                 // see KeepUsualTimeout
}

var (
	_ state.Closer     = (*Motion)(nil)
	_ command.Statuser = (*Motion)(nil)
	_ session.Observer = (*Motion)(nil)
)

// MotionOf returns the slow motion of a session.
func MotionOf(env *command.Env) *Motion { return env.State.Motion.Get[Motion]() }

// Start begins slow motion on the links that are held, or changes its pace, which is the time between two messages.
// With a pace of 0 only routine messages are delivered, and the person delivers the others.
func (m *Motion) Start(cluster *playground.Cluster, pace time.Duration) {
	m.changing.Lock()
	defer m.changing.Unlock()
	m.halt()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cluster == nil {
		m.routine, m.campaigns = [remembered]uint64{}, make(map[string]time.Time)
	}
	m.cluster, m.pace = cluster, pace
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	watch := cluster.Network().Watch(remembered)
	m.running.Go(func() {
		defer cancel()
		defer watch.Close()
		m.watch(ctx, cluster, watch)
	})
	if pace > 0 {
		m.running.Go(func() { m.play(ctx, cluster, pace) })
	}
}

// Stop ends slow motion. The messages stay held.
func (m *Motion) Stop() {
	m.changing.Lock()
	defer m.changing.Unlock()
	m.halt()
	m.off()
}

// halt ends the goroutines. m.changing is held.
func (m *Motion) halt() {
	if m.cancel != nil {
		m.cancel()
	}
	m.running.Wait()
}

func (m *Motion) off() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cluster, m.pace = nil, 0
}

// Close ends slow motion and the calls that began in it. The session calls it at its end.
func (m *Motion) Close() {
	m.Stop()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.slowClient != nil {
		_ = m.slowClient.Close() // it returns nil
	}
	m.slowClient = nil
}

// Original returns the client for which Client has returned c.
func (m *Motion) Original(c *client.Client) *client.Client {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c == m.slowClient {
		return m.original
	}
	return c
}

// Pace returns the argument of Start, and whether there is slow motion.
func (m *Motion) Pace() (pace time.Duration, on bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.pace, m.cluster != nil && m.cluster.Network().Clock().Paused()
}

// Status shows slow motion in the prompt.
func (m *Motion) Status() string {
	switch pace, on := m.Pace(); {
	case !on:
		return ""
	case pace == 0:
		return "step by step"
	default:
		return "slow motion"
	}
}

// Observe gives a command the client for slow motion.
func (m *Motion) Observe(ctx context.Context, c *session.Command) context.Context {
	if !c.Asked && c.Env.Client != nil {
		c.Env.Client = m.Client(c.Env.Client)
	}
	return ctx
}

// Client returns the client for a command that begins now: c, or in slow motion a clone that waits for slow messages.
// It does not retry early either, which would put a write into the log again.
func (m *Motion) Client(c *client.Client) *client.Client {
	if _, on := m.Pace(); !on {
		return c
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.usualTimeout {
		return c
	}
	if m.slowClient == nil {
		m.slowClient, m.original = c.Clone(client.WithTimeout(slowTimeout)), c
	}
	return m.slowClient
}

// KeepUsualTimeout chooses whether commands keep their usual timeout in slow motion. A person at a terminal can
// deliver the messages of a write only after its command has given up.
func (m *Motion) KeepUsualTimeout(usualTimeout bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.usualTimeout = usualTimeout
}

// watch lets routine messages pass, until ctx ends or no link is held any more.
func (m *Motion) watch(ctx context.Context, cluster *playground.Cluster, w *faultnet.Watch) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	held, released := cluster.Network().Clock().State()
	for held {
		m.passRoutine(ctx, cluster)
		select {
		case message, open := <-w.C:
			m.note(message)
			for range len(w.C) {
				m.note(<-w.C)
			}
			held = open
		case <-tick.C:
		case <-released:
			held = false
		case <-ctx.Done():
			return
		}
	}
	m.off()
}

// play takes a step at each pace, until ctx ends.
func (m *Motion) play(ctx context.Context, cluster *playground.Cluster, pace time.Duration) {
	for {
		if !wait.Sleep(ctx, pace) {
			return
		}
		// If a step fails, as when a command has just delivered its message, the next step chooses again.
		if message, waits := m.Next(cluster); waits {
			_, _ = cluster.Network().Deliver(ctx, message.ID)
		} else if name := m.NextTimeout(); name != "" {
			_ = m.Campaign(ctx, cluster, name)
		}
	}
}

// Next returns the held message that the next step delivers. A response goes first, then the news of a commit, and then
// the oldest request. So a leader commits a write while the last follower still lacks it. In the order of sending,
// every follower would have the write before the first response arrives.
func (m *Motion) Next(cluster *playground.Cluster) (next faultnet.Message, waits bool) {
	links := cluster.Network().Links()
	first := slices.DeleteFunc(m.firstOfLinks(cluster), func(message faultnet.Message) bool {
		return isCut(links, message.From, message.To)
	})
	if len(first) == 0 {
		return faultnet.Message{}, false
	}
	return slices.MinFunc(first, func(a, b faultnet.Message) int { return cmp.Compare(turnOf(a), turnOf(b)) }), true
}

// FirstOn returns the oldest message from one node to another that waits for a step. If Next has chosen that link, it
// is the same message.
func (m *Motion) FirstOn(cluster *playground.Cluster, from, to string) (first faultnet.Message, waits bool) {
	for _, message := range m.firstOfLinks(cluster) {
		if message.From == from && message.To == to {
			return message, true
		}
	}
	return faultnet.Message{}, false
}

// firstOfLinks returns for each link the oldest message that waits for a step.
func (m *Motion) firstOfLinks(cluster *playground.Cluster) (first []faultnet.Message) {
	_, slow := m.Pace()
	for _, message := range cluster.Network().InFlight() {
		sharesLink := func(other faultnet.Message) bool { return other.From == message.From && other.To == message.To }
		switch {
		case message.State != faultnet.Held, slices.ContainsFunc(first, sharesLink):
		case slow && isRoutine(cluster, message): // it is about to pass
		default:
			first = append(first, message)
		}
	}
	return first
}

// turnOf returns a lower number for a message that Next prefers.
func turnOf(message faultnet.Message) int {
	switch {
	case message.Response:
		return 0
	case message.Kind == faultnet.Append && message.Entries == 0:
		return 1
	default:
		return 2
	}
}

// isCut reports whether the link from one node to another is cut.
func isCut(links []faultnet.LinkState, from, to string) bool {
	return slices.ContainsFunc(links, func(l faultnet.LinkState) bool { return l.From == from && l.To == to && l.Cut })
}
