// Package slowmotion delivers the held messages of a playground at a pace that a person can follow. It does what
// `deliver` and `elect` do, and lasts as long as messages are held.
package slowmotion

import (
	"context"
	"sync"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/node/playground/faultnet"
	"kv/repl/command"
)

const (
	// lookEvery bounds the time until routine messages pass a link that was repaired.
	lookEvery = 100 * time.Millisecond
	// patience is the timeout of a call that begins in slow motion.
	patience = 10 * time.Minute
	// remembered is the number of recent messages of which Motion knows whether they were routine.
	remembered = 1024
)

// Motion is the slow motion of a session. Its methods are safe for concurrent use.
type Motion struct {
	changing sync.Mutex         // held while the goroutines are started or ended
	cancel   context.CancelFunc // guarded by changing; ends them; nil before the first Start
	running  sync.WaitGroup

	mu        sync.Mutex          // guards all below
	cluster   *playground.Cluster // nil while there is no slow motion
	pace      time.Duration
	routine   [remembered]uint64   // the IDs of routine messages, each at ID % remembered
	lastNews  time.Time            // when a message that is not routine was last delivered or lost
	campaigns map[string]time.Time // when each node last asked for votes
	patient   *client.Client       // nil until it is needed
	original  *client.Client       // of which patient is a clone
	impatient bool                 // see SetImpatient
}

var (
	_ command.Closer   = (*Motion)(nil)
	_ command.Statuser = (*Motion)(nil)
)

// Of returns the slow motion of a session.
func Of(env *command.Env) *Motion { return command.Of[Motion](env.State) }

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
	if m.patient != nil {
		_ = m.patient.Close() // it returns nil
	}
	m.patient = nil
}

// Original returns the client for which Client has returned c.
func (m *Motion) Original(c *client.Client) *client.Client {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c == m.patient {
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
		return "slow motion, stopped"
	default:
		return "slow motion"
	}
}

// Client returns the client for a command that begins now: c, or in slow motion a clone that waits for slow messages. It
// does not retry early either, which would put a write into the log again.
func (m *Motion) Client(c *client.Client) *client.Client {
	if _, on := m.Pace(); !on {
		return c
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.impatient {
		return c
	}
	if m.patient == nil {
		m.patient, m.original = c.Clone(client.WithTimeout(patience)), c
	}
	return m.patient
}

// SetImpatient chooses whether commands keep their usual timeout in slow motion. A person at a terminal can deliver the
// messages of a write only after its command has given up.
func (m *Motion) SetImpatient(impatient bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.impatient = impatient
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
		select {
		case <-time.After(pace):
		case <-ctx.Done():
			return
		}
		if _, err := cluster.Network().Step(ctx); err == nil {
			continue
		}
		if name := m.NextTimeout(); name != "" {
			expiring, cancel := context.WithTimeout(ctx, electWait)
			_ = cluster.ExpireElectionTimer(expiring, name) // the node was killed or has found a leader meanwhile
			cancel()
		}
	}
}
