package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"kv/node/playground"
	"kv/proto/kverr"
)

// names returns the nodes that take part in the run.
func (r *run) names() []string {
	return slices.DeleteFunc(r.cluster.Names(), func(name string) bool { return slices.Contains(r.outside, name) })
}

// removed returns the nodes of the run that are no members any more. A removal whose request was given up may take
// effect after its fault has ended, and its node may learn of it even later.
func (r *run) removed() []string {
	return slices.DeleteFunc(r.names(), func(name string) bool {
		node, _ := r.cluster.Describe(name)
		return node.State != playground.Removed && node.State != playground.Wiped
	})
}

// gather makes all members run, and leaves out the nodes that were removed from the cluster.
func (r *run) gather(ctx context.Context, note func(format string, args ...any)) error {
	before := r.cluster.Nodes()
	for _, node := range before {
		if node.State == playground.Wiped || node.State == playground.Removed {
			continue
		}
		if node.State == playground.Diverged { // `heal` would not help
			diverged := &playground.StateError{Node: node.Name, State: node.State}
			return fmt.Errorf("chaos needs all members to run: %w", diverged)
		}
		if err := r.revive(ctx, node.Name); err != nil && !errors.Is(err, kverr.ErrRemoved) {
			return fmt.Errorf("chaos needs all members to run: %w; `heal` ends all faults", err)
		}
	}
	members, err := r.members(ctx)
	if err != nil {
		return fmt.Errorf("chaos needs a leader to begin: %w; `health` says what is wrong", err)
	}
	for _, node := range before {
		if !slices.Contains(members, node.Name) {
			r.outside = append(r.outside, node.Name)
			continue
		}
		if err := r.revive(ctx, node.Name); err != nil {
			return fmt.Errorf("chaos needs all members to run, and %s is %s: %w", node.Name, node.State, err)
		}
		if node.State != playground.Running {
			note("%s was %s, so chaos brought it back first.", node.Name, node.State)
		}
	}
	return nil
}

// members returns the names of the members as the leader knows them, because other nodes may have missed a removal. It
// notes the learners.
func (r *run) members(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	for {
		m, err := r.client.Members(ctx)
		if err == nil && m.FromLeader {
			for _, member := range m.Members {
				if member.StaysLearner {
					r.learners = append(r.learners, member.Name)
				}
			}
			return m.Names(), nil
		}
		if !r.wait(ctx, retryPause) {
			return nil, fmt.Errorf("none has answered within %s", recoverTimeout)
		}
	}
}
