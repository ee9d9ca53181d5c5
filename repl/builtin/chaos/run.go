package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/command"
	"kv/repl/print"
)

const (
	// recoverTimeout bounds each of the waits after the last fault: until all nodes vote, until they
	// have caught up and clients are served, and until all nodes have the same data.
	recoverTimeout = 30 * time.Second
	// retryPause is the time between two attempts.
	retryPause = 50 * time.Millisecond
	// minOutage is the shortest time without a successful write that is reported.
	minOutage = 250 * time.Millisecond
)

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

// heal ends all faults but the delay of the whole run, and returns once all nodes are members with their roles.
func (r *run) heal(ctx context.Context) error {
	for _, s := range r.steps {
		_ = r.end(ctx, s) // never fails
	}
	return r.retry(ctx, func(ctx context.Context) error {
		for _, f := range r.cluster.Faults() {
			if !f.Equal(r.network.baseDelay()) {
				r.cluster.End(f)
			}
		}
		if err := r.each(ctx, r.names(), (*run).revive); err != nil {
			return err
		}
		members, err := r.client.Members(ctx)
		for _, name := range r.names() {
			hasRole := func(m client.MemberStatus) bool { return m.Name == name && (m.Voter || m.StaysLearner) }
			if err == nil && !slices.ContainsFunc(members.Members, hasRole) {
				err = fmt.Errorf("%s is not a voter", name)
			}
		}
		return err
	})
}

// retry calls try until it succeeds or recoverTimeout is over, and returns its last error.
func (r *run) retry(ctx context.Context, try func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if !r.wait(ctx, retryPause) {
			return fmt.Errorf("%w, %s after the last fault", err, recoverTimeout)
		}
	}
}

// revive makes a node run as a member, whatever its state is.
func (r *run) revive(ctx context.Context, name string) error {
	node, err := r.cluster.Describe(name)
	if err != nil {
		return err
	}
	switch node.State {
	case playground.Running:
		return nil
	case playground.Paused:
		return r.cluster.Resume(ctx, name)
	case playground.Removed:
		if err := r.cluster.Wipe(ctx, name); err != nil {
			return err
		}
	case playground.Wiped:
	default:
		return r.cluster.Start(ctx, name)
	}
	members, err := r.client.Members(ctx)
	if err == nil && slices.Contains(members.Names(), name) {
		_, err = r.client.RemoveMember(ctx, name) // the node lost its data before it was removed
	}
	if err == nil {
		_, _, err = r.cluster.AddAs(ctx, name, slices.Contains(r.learners, name))
	}
	return err
}

// awaitRecovery waits for some more operations, so that what clients see after the last fault is
// checked, too. Then every node must reach, while the load goes on, what any node had applied.
func (r *run) awaitRecovery(ctx context.Context) error {
	enough := r.clients.Report().All.OK + uint64(min(10*r.load.keys, 1000))
	var goal uint64
	return r.retry(ctx, func(ctx context.Context) error {
		if err := r.each(ctx, r.removed(), (*run).revive); err != nil {
			return err
		}
		if r.clients.Report().All.OK < enough {
			return errors.New("the cluster does not serve clients")
		}
		if goal == 0 {
			for _, name := range r.names() {
				_, applied := r.cluster.Hash(name)
				goal = max(goal, applied)
			}
		}
		return r.caughtUp(goal)
	})
}

// caughtUp returns an error unless every node has applied the log up to an index.
func (r *run) caughtUp(index uint64) error {
	for _, name := range r.names() {
		if _, applied := r.cluster.Hash(name); applied < index {
			return fmt.Errorf("%s has not caught up: it has applied %d of %d log entries", name, applied, index)
		}
	}
	return nil
}

// compare returns an error unless all nodes have the same data at the same index of the log.
func (r *run) compare(context.Context) error {
	hashes := make(map[uint64]string) // by index
	var diverged bool
	var seen []string
	for _, name := range r.names() {
		hash, index := r.cluster.Hash(name)
		if other, ok := hashes[index]; ok && other != hash {
			diverged = true
		}
		hashes[index] = hash
		seen = append(seen, fmt.Sprintf("%s %.8s at %d", name, hash, index))
	}
	switch all := strings.Join(seen, ", "); {
	case diverged:
		return &command.VerdictError{Kind: command.Violated, Text: "nodes have applied the same log entries but have different data: " + all}
	case len(hashes) > 1:
		return fmt.Errorf("the nodes have not applied the same log entries: %s", all)
	}
	return nil
}

// lose decides whether a client loses a response, and after how long it notices. The cluster may have
// changed by the time the client repeats the request.
func (r *run) lose() (after time.Duration, lost bool) {
	return rand.N(1500 * time.Millisecond), r.losing.Load() > 0 && rand.IntN(8) == 0
}
