//go:build slow

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/load"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

func TestPlan(t *testing.T) {
	t.Parallel()
	const length = 20 * time.Second
	nodes := []string{"n1", "n2", "n3", "n4", "n5"}
	text := func(steps []*step) (text string) {
		for _, s := range steps {
			text += fmt.Sprintln(s.kind.name, s.at, s.lasts, s.targets, s.severity)
		}
		return text
	}
	used := make(map[string]bool)
	for seed := range uint64(200) {
		steps := plan(seed, kinds, nodes, length)
		if text(steps) != text(plan(seed, kinds, nodes, length)) {
			t.Errorf("seed %d has two plans", seed)
		}
		if len(steps) < 5 || text(steps) == text(plan(seed+1, kinds, nodes, length)) {
			t.Errorf("seed %d: %s", seed, text(steps))
		}
		var up time.Duration // when all nodes run again
		for _, s := range steps {
			used[s.kind.name] = true
			if s.at+s.lasts > length {
				t.Errorf("seed %d: %s ends after the run", seed, s.kind.name)
			}
			if s.kind.down && s.at < up {
				t.Errorf("seed %d: %s begins at %s, before all nodes run again", seed, s.kind.name, s.at)
			}
			if s.kind.down {
				up = s.at + s.lasts
			}
		}
	}
	if len(used) != len(kinds) {
		t.Errorf("only these faults are ever chosen: %v", used)
	}
	if short := plan(1, kinds, nodes, time.Second); len(short) == 0 {
		t.Error("a short run has no fault")
	}
}

// startRun returns a run on three nodes with a single client.
func startRun(t *testing.T) *run {
	s := transcript.Start(t, command.Table{}, 3)
	r := &run{cluster: s.Env.Playground, client: s.Env.Client, began: time.Now(), length: time.Minute, emit: func(any) {}}
	var err error
	flags := &loadFlags{clients: 1, keys: 1, rate: 100, mix: load.Only(load.Put)}
	if r.clients, err = startClients(t.Context(), r.client, flags, load.Config{Prefix: "test/"}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.clients.stop() })
	return r
}

// A fault lasts as long as planned, even if the one before it took long to begin.
func TestSlowFault(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		r := startRun(t)
		const lasts = 100 * time.Millisecond
		slow := func(*run, context.Context, string) error {
			<-time.After(3 * lasts)
			return nil
		}
		r.steps = []*step{
			{kind: kind{name: "slow", act: slow}, targets: []string{"n1"}},
			{kind: kind{name: "next"}, targets: []string{"n1"}, at: 1, lasts: lasts},
		}
		times := make(map[eventKind]print.Duration)
		r.emit = func(answer any) {
			if e := answer.(event); e.Fault == "next n1" {
				times[e.Event] = e.Time
			}
		}
		if err := r.carryOut(t.Context()); err != nil {
			t.Fatal(err)
		}
		if lasted := times[eventHealed] - times[eventBegan]; lasted < print.Duration(lasts) {
			t.Errorf("the fault lasted %s, not %s", lasted, lasts)
		}
	})
}

// Each fault breaks something, and nothing of it is left after its end.
func TestFaultsAreHealed(t *testing.T) {
	r := startRun(t)
	broken := func() bool {
		down := func(n playground.NodeInfo) bool { return n.State != playground.Running }
		return len(r.cluster.Faults()) > 0 || slices.ContainsFunc(r.cluster.Nodes(), down) || r.losing.Load() > 0
	}
	await := func(condition func() bool) bool {
		for end := time.Now().Add(10 * time.Second); !condition(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				return false
			}
		}
		return true
	}
	// A leader that cannot reach all members yet refuses to remove one.
	healthy := func() bool {
		all, err := r.client.Members(t.Context())
		return err == nil && all.FromLeader && !slices.ContainsFunc(all.Members, func(m client.MemberStatus) bool { return !m.Reachable })
	}
	for _, k := range kinds {
		if !await(healthy) {
			t.Fatalf("the cluster does not recover before %s", k.name)
		}
		st := &step{kind: k, lasts: time.Second, targets: k.choose(rand.New(rand.NewPCG(1, 1)), r.cluster.Names()), severity: 0.5}
		if err := r.begin(t.Context(), st); err != nil {
			t.Errorf("begin %s: %v", k.name, err)
		}
		if k.long > 0 && !await(broken) { // a removed node notices it after a while
			t.Errorf("%s breaks nothing", k.name)
		}
		if k.next != nil {
			before := r.cluster.Faults()
			if err := r.advance(t.Context(), st); err != nil || fmt.Sprint(before) == fmt.Sprint(r.cluster.Faults()) {
				t.Errorf("%s does not change: %v, %v", k.name, before, err)
			}
		}
		if err := r.end(t.Context(), st); err != nil {
			t.Errorf("end %s: %v", k.name, err)
		}
		if left := r.cluster.Faults(); len(left) > 0 || r.losing.Load() > 0 {
			t.Errorf("%s leaves %v", k.name, left)
		}
		if err := r.heal(t.Context()); err != nil {
			t.Errorf("heal %s: %v", k.name, err)
		}
	}
}
