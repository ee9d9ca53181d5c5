// Package kvtest gives a Go test a cluster that it can break.
//
//	func TestFailover(t *testing.T) {
//		cluster := kvtest.Start(t)
//		app := startApp(t, cluster.Addresses())
//		cluster.Run("kill leader")
//		…
//	}
package kvtest

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/state"
)

// timeout bounds the start, and the wait for a leader.
const timeout = time.Minute

// Cluster is a playground that ends with its test. Its methods are safe for concurrent use.
type Cluster struct {
	*playground.Cluster
	// Client is connected to all nodes.
	Client *client.Client

	t         testing.TB
	loads     *state.LoadKeeper
	variables *variables
}

// Start starts three nodes on free ports, and returns once they have a leader. The end of the test stops them and
// deletes their data. If the test has failed, its log gets the faults, the timeline and the seed.
func Start(t testing.TB) *Cluster {
	t.Helper()
	return StartWith(t, playground.Config{})
}

// StartWith is Start with a configuration. The ports are always free ones, and a Seed of 0 is a random one.
func StartWith(t testing.TB, cfg playground.Config) *Cluster {
	t.Helper()
	cfg.FreePorts = true
	if cfg.Seed == 0 {
		cfg.Seed = 1 + rand.Uint64N(1_000_000)
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	cluster, err := playground.Open(ctx, cfg)
	if err != nil {
		t.Fatalf("start a playground: %v", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			var report strings.Builder
			if err := repl.Report(context.Background(), &report, cluster); err != nil {
				t.Log(err)
			}
			t.Logf("\n%s\nSeed: %d", &report, cfg.Seed)
		}
		if err := cluster.Close(); err != nil {
			t.Errorf("stop the playground: %v", err)
		}
	})
	c, err := client.Dial(cluster.Addresses())
	if err != nil {
		t.Fatalf("connect to the playground: %v", err)
	}
	t.Cleanup(func() { c.Close() })
	loads := new(state.LoadKeeper)
	t.Cleanup(loads.Discard)
	return &Cluster{Cluster: cluster, Client: c, t: t, loads: loads, variables: new(variables)}
}

// Run runs commands of the shell, such as "kill leader; isolate n2", and returns their plain output without the last
// newline. If one fails, it ends the test as t.Fatal does.
//
// Variables last from one call to the next. So do a load and the results that it records for `check`, until a later
// call starts another load. Nothing else of the shell lasts. Concurrent calls do not wait for each other.
func (c *Cluster) Run(commands string) string {
	c.t.Helper()
	var out, errs strings.Builder
	shell := repl.New(repl.Config{Client: c.Client, Playground: c.Cluster, Out: &out, Err: &errs})
	defer shell.Close()
	shell.Env.State.LoadKeeper, shell.Env.History = c.loads, cmp.Or(c.loads.History(), shell.Env.History)
	defer c.variables.lend(shell)()
	shell.Env.AwaitsElection = true
	// not t.Context, which ends before the clean-up
	if code, _ := shell.Run(context.Background(), commands); code != 0 {
		c.t.Fatalf("%s: %s", commands, &errs)
	}
	return strings.TrimSuffix(out.String(), "\n")
}
