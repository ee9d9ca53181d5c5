package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/print"
)

const (
	// recoverTimeout bounds each of the waits after the last fault: until all nodes vote, until they
	// have caught up and clients are served, and until all nodes have the same data.
	recoverTimeout = 30 * time.Second
	// retryPause is the time between two attempts.
	retryPause = 50 * time.Millisecond
)

// finish heals the faults, waits for the cluster to recover, stops the clients and compares the nodes. Once one of its
// waits has failed, it does not begin another.
func (r *run) finish(ctx context.Context) (results, error) {
	err := r.heal(context.WithoutCancel(ctx))
	if err == nil {
		err = r.awaitRecovery(ctx)
	}
	load := r.clients.stop()
	if err != nil {
		return load, errors.Join(err, r.compare(ctx))
	}
	return load, r.retry(ctx, r.compare)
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

// retry calls try until it succeeds or recoverTimeout is over, and returns its last error. If a node has diverged,
// waiting does not help, and retry returns that violation at once.
func (r *run) retry(ctx context.Context, try func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		for _, node := range r.cluster.Nodes() {
			if node.State == playground.Diverged {
				stopped := &playground.StateError{Node: node.Name, State: node.State}
				return &print.VerdictError{Kind: print.Violated, Text: stopped.Error()}
			}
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

// compare returns an error unless all nodes run, and have the same data at the same index of the log.
func (r *run) compare(context.Context) error {
	hashes := make(map[uint64]string) // by index
	var diverged bool
	var seen []string
	var missing error
	for _, name := range r.names() {
		hash, index := r.cluster.Hash(name)
		if hash == "" {
			missing = cmp.Or(missing, fmt.Errorf("%s does not run, so its data cannot be compared", name))
			continue
		}
		if other, ok := hashes[index]; ok && other != hash {
			diverged = true
		}
		hashes[index] = hash
		seen = append(seen, fmt.Sprintf("%s %.8s at %d", name, hash, index))
	}
	switch all := strings.Join(seen, ", "); {
	case diverged:
		text := "nodes have applied the same log entries but have different data: " + all
		return &print.VerdictError{Kind: print.Violated, Text: text}
	case missing != nil:
		return missing
	case len(hashes) > 1:
		return fmt.Errorf("the nodes have not applied the same log entries: %s", all)
	}
	return nil
}
