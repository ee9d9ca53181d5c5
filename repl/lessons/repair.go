package lessons

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/internal/wait"
	"kv/internal/words"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/lessons/fresh"
	"kv/repl/session"
	"kv/repl/syntax"
)

const (
	repairTimeout = 30 * time.Second
	repairPause   = 50 * time.Millisecond
)

// nodes are those that a lesson may begin with. It has the first three or all, and n1 is the leader.
var nodes = []string{"n1", "n2", "n3", "n4", "n5"}

const repaired = "All nodes are running, and n1 is the leader."

// confirmRemoval asks before a lesson removes nodes that it does not use, except the leftovers of another lesson.
func confirmRemoval(env *command.Env, size int, leftovers []string) error {
	used := words.List(nodes[:size])
	confirmed, _ := session.ConfirmCurrent(env, func() (string, error) {
		var more []string
		for _, n := range env.Playground.Nodes() {
			gone := n.State == playground.Removed || n.State == playground.Wiped
			if !gone && !slices.Contains(slices.Concat(nodes[:size], leftovers), n.Name) {
				more = append(more, n.Name)
			}
		}
		if len(more) == 0 {
			return "", nil
		}
		return "The lesson uses " + used + " only. Remove " + strings.Join(more, ", ") + "?", nil
	})
	if !confirmed {
		return errors.New("the lesson uses the nodes " + used + " only")
	}
	return nil
}

// repair ends all faults, makes so many nodes the members of the cluster, and n1 the leader. It tries
// until all is well, since nodes need time to start, to catch up and to elect a leader.
func repair(ctx context.Context, env *command.Env, size int) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	for {
		err := tryRepair(ctx, env, nodes[:size])
		if err == nil {
			return nil
		}
		if err := unrepairable(env.Playground); err != nil {
			return err
		}
		if !wait.Sleep(ctx, repairPause) {
			return fmt.Errorf("repair the playground: %w", err)
		}
	}
}

// unrepairable returns an error if a node has stopped for good, or if no election can succeed.
func unrepairable(p *playground.Cluster) error {
	if p.IsMajorityWiped() {
		return errors.New("most voters were wiped, so the cluster cannot be repaired; start another playground")
	}
	for _, n := range p.Nodes() {
		if n.State == playground.Diverged {
			return fmt.Errorf("%s has stopped to protect its data, so the cluster cannot be repaired; "+
				"start a lesson, and let kv replace the cluster", n.Name)
		}
	}
	return nil
}

// tryRepair goes as far as it can, and returns an error unless all is well.
func tryRepair(ctx context.Context, env *command.Env, used []string) error {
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
	wiped := func(name string) bool {
		n, err := env.Playground.Describe(name)
		return err == nil && n.State == playground.Wiped
	}
	if err := removeMembers(ctx, env.Client, m.Names(), wiped); err != nil {
		return err
	}
	for _, name := range used {
		i := slices.IndexFunc(m.Members, func(s client.MemberStatus) bool { return s.Name == name })
		if i < 0 {
			_, _, err := env.Playground.Add(ctx, name)
			return errors.Join(err, fmt.Errorf("%s has just been added", name))
		}
		if m.Members[i].StaysLearner {
			_, err := env.Client.PromoteMember(ctx, name)
			return errors.Join(err, fmt.Errorf("%s has just been promoted", name))
		}
		own, _ := env.Client.Status(ctx, name) // a candidate may still win with the votes that were held
		if !m.Members[i].Voter || !m.Members[i].Reachable || own.Leader.Name != m.Leader.Name {
			return fmt.Errorf("%s does not follow the leader yet", name)
		}
	}
	if m.Leader.Name != used[0] {
		_, err = env.Client.TransferLeadership(ctx, used[0])
		return errors.Join(err, fmt.Errorf("%s has just become the leader", used[0]))
	}
	// The others go last, because they may have been the only ones with the data.
	unused := func(name string) bool { return !slices.Contains(used, name) }
	if err := removeMembers(ctx, env.Client, m.Names(), unused); err != nil {
		return err
	}
	return wipeOthers(ctx, env.Playground, used)
}

// removeMembers removes the first of the members that is unwanted. It returns nil only if there is none.
func removeMembers(ctx context.Context, c *client.Client, members []string, unwanted func(string) bool) error {
	i := slices.IndexFunc(members, unwanted)
	if i < 0 {
		return nil
	}
	_, err := c.RemoveMember(ctx, members[i])
	return errors.Join(err, fmt.Errorf("%s has just been removed", members[i]))
}

// wipeOthers deletes the nodes that lessons do not use, once they are no members, so that a lesson can add them again.
func wipeOthers(ctx context.Context, p *playground.Cluster, used []string) error {
	for _, n := range p.Nodes() {
		if slices.Contains(used, n.Name) || n.State == playground.Wiped {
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

// deleteOldKeys deletes those keys of a bound lesson that a repaired cluster still has from lessons. A key of the user
// goes only if the lesson puts it, and a person agrees. consentToRepair has usually asked already. But before the
// repair, the nodes that answered may not have applied the key.
func deleteOldKeys(ctx context.Context, env *command.Env, l *lesson) error {
	ofLessons, ofUser, err := findOldKeys(ctx, env, l)
	if err == nil && len(ofUser) > 0 {
		err = courseOf(env.State).consent.ask(env, questionOn(ofUser...))
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, repairTimeout) // the person may have thought for long
	defer cancel()
	for _, key := range slices.Compact(slices.Sorted(slices.Values(append(ofLessons, ofUser...)))) {
		if _, err := env.Ask(ctx, "delete -- "+syntax.Quote(key)); err != nil { // as a command, so that Owners notes it
			return err
		}
	}
	return env.Playground.AwaitLog(ctx)
}

// findOldKeys returns the keys for deleteOldKeys.
func findOldKeys(ctx context.Context, env *command.Env, l *lesson) (ofLessons, ofUser []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	if err := env.Playground.AwaitLog(ctx); err != nil { // the repair may have let a held write pass
		return nil, nil, err
	}
	for _, keys := range l.WrittenKeys() {
		found, err := env.Client.List(ctx, "", client.Within(keys))
		if err != nil {
			return nil, nil, err
		}
		for kv, err := range found.All() {
			if err != nil {
				return nil, nil, err
			}
			if fresh.OwnersOf(env).IsLessons(kv) {
				ofLessons = append(ofLessons, kv.Key)
			} else if env.Audience.Interactive() && l.Puts(kv.Key) && !slices.Contains(ofUser, kv.Key) {
				ofUser = append(ofUser, kv.Key)
			}
		}
	}
	return ofLessons, ofUser, nil
}
