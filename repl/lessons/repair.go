package lessons

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/internal/advised"
)

const (
	repairTimeout = 30 * time.Second
	repairPause   = 50 * time.Millisecond
)

// nodes are those of a lesson. The first one is the leader when it begins.
var nodes = []string{"n1", "n2", "n3"}

const repaired = "All nodes are running, and n1 is the leader."

// confirmRemoval asks before a lesson removes nodes that it does not use, except the leftovers of another lesson.
func confirmRemoval(env *command.Env, leftovers []string) error {
	var more []string
	for _, n := range env.Playground.Nodes() {
		if !slices.Contains(slices.Concat(nodes, leftovers), n.Name) && n.State != playground.Removed && n.State != playground.Wiped {
			more = append(more, n.Name)
		}
	}
	if len(more) > 0 && !env.Confirm("Lessons use n1, n2 and n3 only. Remove "+strings.Join(more, ", ")+"?") {
		return errors.New("lessons use the nodes n1, n2 and n3 only")
	}
	return nil
}

// setUp repairs the playground, and runs the commands that stand before the first step.
func (l *lesson) setUp(ctx context.Context, env *command.Env) error {
	if env.Person() {
		defer time.AfterFunc(time.Second, func() { env.Above("Preparing the lesson takes some seconds.\n") }).Stop()
	}
	if err := repair(ctx, env); err != nil {
		return err
	}
	env.History.Reset() // `check` is about this lesson
	for _, st := range l.prepare {
		if _, err := env.Ask(ctx, st.Text); err != nil {
			err = fmt.Errorf("prepare the lesson: %s: %w", st.Text, err)
			return advised.Error(err, "Faults may be left. Starting a lesson repairs the playground.")
		}
	}
	return nil
}

// repair ends all faults, makes n1, n2 and n3 the members of the cluster, and n1 the leader. It tries
// until all is well, since nodes need time to start, to catch up and to elect a leader.
func repair(ctx context.Context, env *command.Env) error {
	_, _ = env.Ask(ctx, "load stop") // fails if none is running
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	for {
		err := tryRepair(ctx, env)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(repairPause):
		case <-ctx.Done():
			return fmt.Errorf("repair the playground: %w", err)
		}
	}
}

// tryRepair goes as far as it can, and returns an error unless all is well.
func tryRepair(ctx context.Context, env *command.Env) error {
	if err := repairNodes(ctx, env.Playground); err != nil {
		return err
	}
	m, err := env.Client.Members(ctx)
	if err != nil {
		return err
	}
	if !m.FromLeader { // other nodes may have missed a change of the members
		return errors.New("there is no leader")
	}
	for _, name := range m.Names() {
		n, err := env.Playground.Describe(name)
		if !slices.Contains(nodes, name) || err == nil && n.State == playground.Wiped {
			if _, err := env.Client.RemoveMember(ctx, name); err != nil {
				return err
			}
		}
	}
	if err := wipeOthers(ctx, env.Playground); err != nil {
		return err
	}
	for _, name := range nodes {
		i := slices.IndexFunc(m.Members, func(s client.MemberStatus) bool { return s.Name == name })
		if i < 0 {
			_, _, err := env.Playground.Add(ctx, name)
			return errors.Join(err, fmt.Errorf("%s has just been added", name))
		}
		if !m.Members[i].Voter || !m.Members[i].Reachable {
			return fmt.Errorf("the leader does not reach %s yet", name)
		}
	}
	if m.Leader.Name == nodes[0] {
		return nil
	}
	_, err = env.Client.TransferLeadership(ctx, nodes[0])
	return errors.Join(err, fmt.Errorf("%s has just become the leader", nodes[0]))
}

// wipeOthers deletes the nodes that lessons do not use, once they are no members, so that a lesson can add them again.
func wipeOthers(ctx context.Context, p *playground.Cluster) error {
	for _, n := range p.Nodes() {
		if slices.Contains(nodes, n.Name) || n.State == playground.Wiped {
			continue
		}
		_ = p.Kill(ctx, n.Name) // fails if it has learned of its removal, and stopped
		if err := p.Wipe(ctx, n.Name); err != nil {
			return err
		}
	}
	return nil
}

// repairNodes ends all faults and starts the nodes that are down. A node that was removed from the
// cluster loses its data, so that it can be added again.
func repairNodes(ctx context.Context, p *playground.Cluster) error {
	_, released := p.Release()
	_, healed := p.Heal()
	err := errors.Join(released, healed)
	for _, n := range p.Nodes() {
		switch n.State {
		case playground.Stopped, playground.Killed, playground.Failed:
			err = errors.Join(err, p.Start(ctx, n.Name))
		case playground.Removed:
			err = errors.Join(err, p.Wipe(ctx, n.Name))
		}
	}
	return err
}
