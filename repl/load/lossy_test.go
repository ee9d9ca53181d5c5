//go:build slow

package load_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	kvnode "kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/load"
)

// node is a playground of one.
func node(ctx context.Context, t *testing.T) *playground.Cluster {
	t.Helper()
	network := func(c *kvnode.Config) { c.Network = testsched.TCP(t).Network }
	c, err := playground.Open(ctx, playground.Config{Nodes: 1, FreePorts: true, Tune: network})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// The client repeats a write whose answer was lost, and the write is done once.
func TestWriteWithLostAnswer(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := node(ctx, t)
	for name, options := range map[string][]client.Option{"stream": nil, "calls": {client.WithUnaryCalls()}} {
		t.Run(name, func(t *testing.T) {
			var lose atomic.Bool
			var lost atomic.Int64
			once := func() (time.Duration, bool) {
				if lose.Swap(false) {
					lost.Add(1)
					return time.Millisecond, true
				}
				return 0, false
			}
			cl, err := client.Dial(c.Addresses(), append(options, client.WithDialOptions(load.LoseAnswers(once)...))...)
			if err != nil {
				t.Fatal(err)
			}
			defer cl.Close()
			first, err := cl.Put(ctx, name, nil)
			if err != nil {
				t.Fatal(err)
			}
			lose.Store(true)
			second, err := cl.Put(ctx, name, nil, client.IfRevision(first.Revision))
			if err != nil || second.Revision != first.Revision+1 || lost.Load() != 1 {
				t.Errorf("after revision %d: %d, %v, with %d answers lost", first.Revision, second.Revision, err, lost.Load())
			}
		})
	}
}

// The deadline of the caller ends the wait for a lost answer.
func TestDeadlineWithLostAnswer(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c := node(ctx, t)
		var lose atomic.Bool
		never := func() (time.Duration, bool) { return time.Hour, lose.Load() }
		options := append(load.LoseAnswers(never), testsched.DialOption(t))
		cl, err := client.Dial(c.Addresses(), client.WithDialOptions(options...))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		if _, err := cl.Put(ctx, "k", nil); err != nil {
			t.Fatal(err)
		}
		lose.Store(true)
		brief, end := context.WithTimeout(ctx, time.Second)
		defer end()
		if _, err := cl.Put(brief, "k", nil); client.OutcomeOf(err) != client.Unknown {
			t.Errorf("%v", err)
		}
	})
}
