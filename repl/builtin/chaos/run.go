package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/command"
	"kv/repl/print"
)

// minOutage is the shortest time without a successful write that is reported.
const minOutage = 250 * time.Millisecond

// run is one run of chaos. It is for one goroutine.
type run struct {
	load    *loadFlags
	seed    uint64
	length  time.Duration
	kinds   []kind
	network network

	cluster *playground.Cluster
	client  *client.Client
	clients *clients
	emit    func(any)
	outside []string // nodes of the playground that are not members, and take no part
	// learners are the permanent learners at the start. One that is replaced is a learner again.
	learners []string

	began  time.Time
	steps  []*step
	faults int          // that have begun
	losing atomic.Int32 // active steps that make clients lose responses

	gap time.Duration // since the last successful write, when wait last checked
}

// event is something that happened during a run.
type event struct {
	Time  print.Duration `json:"time_ms"`
	Event eventKind      `json:"event"`
	Fault string         `json:"fault,omitempty"` // "" for an outage
	// Duration is how long the fault will last, or how long the outage lasted.
	Duration print.Duration `json:"duration_ms,omitempty"`
}

type eventKind string

const (
	eventBegan  eventKind = "began"
	eventHealed eventKind = "healed"
	eventOutage eventKind = "outage" // no write succeeded
)

// Draw implements print.Drawer.
func (e event) Draw(width int) string {
	text := e.Fault
	switch {
	case e.Event == eventHealed:
		text = print.Dim("healed: " + e.Fault)
	case e.Event == eventOutage:
		text = "no write succeeded for " + e.Duration.String()
	case e.Duration > 0:
		text = fmt.Sprintf("%s for %s", e.Fault, e.Duration)
	}
	return print.Prose(fmt.Sprintf("%6.1f s  %s", time.Duration(e.Time).Seconds(), text)).Draw(width)
}

func (r *run) report(kind eventKind, fault string, d time.Duration) {
	r.emit(event{print.Duration(time.Since(r.began)), kind, fault, print.Duration(d)})
}

// carryOut carries out the plan until ctx ends or the time is over. A fault that takes long to begin
// or to end delays the others, so that each lasts as long as planned.
func (r *run) carryOut(ctx context.Context) error {
	var errs []error
	at := time.Duration(0)
	for _, m := range moments(r.steps) {
		if time.Since(r.began) > r.length || !r.wait(ctx, m.at-at) {
			break
		}
		at = m.at
		errs = append(errs, m.do(r, ctx, m.step))
	}
	return errors.Join(errs...)
}

// wait waits for d, and reports outages. It returns false if ctx ended first.
func (r *run) wait(ctx context.Context, d time.Duration) bool {
	over, tick := time.After(d), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-over:
			return true
		case <-tick.C:
		}
		if r.clients == nil { // see Inject
			continue
		}
		gap := r.clients.Progress().WriteGap
		if gap < r.gap && r.gap >= minOutage {
			r.report(eventOutage, "", r.gap)
		}
		r.gap = gap
	}
}

// begin injects the fault of a step.
func (r *run) begin(ctx context.Context, s *step) error {
	s.nodes = r.resolve(s)
	if len(s.nodes) == 0 && !s.kind.clients {
		return nil // there is no leader, or the node does not run
	}
	if s.kind.faults != nil {
		if s.faults = s.kind.faults(s, r.others(s.nodes)); len(s.faults) == 0 {
			return nil // a single node has no connections
		}
	}
	s.active, s.text = true, s.describe()
	r.faults++
	if s.kind.clients {
		r.losing.Add(1)
	}
	r.report(eventBegan, s.text, s.lasts)
	err := r.inject(s)
	if s.kind.act != nil {
		err = errors.Join(err, r.each(ctx, s.nodes, s.kind.act))
	}
	return err
}

// resolve returns the nodes of a step.
func (r *run) resolve(s *step) []string {
	var nodes []string
	for _, name := range s.targets {
		if name == leader {
			name = r.cluster.Leader()
		}
		node, err := r.cluster.Describe(name)
		if err == nil && (node.State == playground.Running || !s.kind.down) {
			nodes = append(nodes, name)
		}
	}
	return nodes
}

// others returns the other nodes, the leader first.
func (r *run) others(nodes []string) []string {
	others := slices.DeleteFunc(r.names(), func(n string) bool { return slices.Contains(nodes, n) })
	if i := slices.Index(others, r.cluster.Leader()); i > 0 {
		others[0], others[i] = others[i], others[0]
	}
	return others
}

func (r *run) inject(s *step) error {
	var errs []error
	for _, f := range s.faults {
		errs = append(errs, r.cluster.Break(f))
	}
	return errors.Join(errs...)
}

// each does something to several nodes at the same time, and gives up after 2 s.
func (r *run) each(ctx context.Context, nodes []string, do func(*run, context.Context, string) error) error {
	var errs []error
	for _, a := range command.AskMembers(ctx, nodes, func(ctx context.Context, node string) (any, error) { return nil, do(r, ctx, node) }) {
		errs = append(errs, a.Err)
	}
	return errors.Join(errs...)
}

// advance replaces the faults of a step by its next ones.
func (r *run) advance(_ context.Context, s *step) error {
	if !s.active {
		return nil
	}
	r.withdraw(s)
	s.faults = s.kind.next(s, r.others(s.nodes))
	return r.inject(s)
}

// withdraw ends the faults of a step. Some may have ended already: a fault replaces one of the same
// kind on the same connection.
func (r *run) withdraw(s *step) {
	for _, f := range s.faults {
		r.cluster.End(f)
	}
}

// end ends a step. If a node does not start again, heal retries.
func (r *run) end(ctx context.Context, s *step) error {
	if !s.active {
		return nil
	}
	s.active = false
	r.withdraw(s)
	if s.kind.clients {
		r.losing.Add(-1)
	}
	if len(s.faults) > 0 && s.faults[0].Kind == fault.FailDisk {
		_ = r.each(ctx, s.nodes, (*run).kill) // the node may still run, and notice the failure later
	}
	if s.kind.down {
		_ = r.each(ctx, s.nodes, (*run).revive)
	}
	if s.lasts > 0 {
		r.report(eventHealed, s.text, 0)
	}
	return nil
}

// lose decides whether a client loses a response, and after how long it notices. The cluster may have
// changed by the time the client repeats the request.
func (r *run) lose() (after time.Duration, lost bool) {
	return rand.N(1500 * time.Millisecond), r.losing.Load() > 0 && rand.IntN(8) == 0
}
