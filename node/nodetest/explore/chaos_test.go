package explore

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	pfault "kv/proto/fault"
	"kv/repl/builtin/chaos"
	"kv/repl/builtin/trace"
	"kv/repl/command"
)

var stories = flag.Int("stories", 1, "how many runs of chaos to hold the story against, with the seeds from -seed on")

// TestStoryOfChaos holds what the shell and the page tell against what a playground does under the faults of `chaos`.
func TestStoryOfChaos(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for i := range uint64(*stories) {
		seed := *seed + i
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				defer func() {
					if t.Failed() {
						t.Logf("repeat it with: go test ./node/nodetest/explore "+
							"-count 10 -run StoryOfChaos -stories 1 -seed %d", seed)
					}
				}()
				s := newStage(t, 3+2*int(seed%2))
				s.during(20*time.Second, func(ctx context.Context) {
					if err := chaos.Inject(ctx, s.shells[0].Env, seed); err != nil {
						t.Error(err)
					}
				})
			})
		})
	}
}

// TestStoryOfFaults does so for faults that last longer than those of `chaos`. n1 leads at first.
func TestStoryOfFaults(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	isolate := func(name string) pfault.Fault { return pfault.Fault{Kind: pfault.Isolate, Node: name} }
	for name, c := range map[string]struct {
		fault pfault.Fault
		then  func(context.Context, *stage) // when the fault has lasted
	}{
		"a follower is isolated": {fault: isolate("n3")},
		"the leader is isolated": {fault: isolate("n1")},
		"the leader does not reach one": {fault: pfault.Fault{Kind: pfault.Cut, From: "n1", To: "n3"}, then: func(ctx context.Context, s *stage) {
			must(0, s.Kill(ctx, "n1"))
		}},
		"messages are held": {fault: pfault.Fault{Kind: pfault.Hold}, then: func(ctx context.Context, s *stage) {
			must(0, s.ExpireElectionTimer(ctx, "n2"))
			for range 8 {
				_, _ = s.Network().Step(ctx) // fewer may wait
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := newStage(t, 3)
				s.during(10*time.Second, func(ctx context.Context) {
					var following sync.WaitGroup
					defer following.Wait()
					follower := newShell(s.shells[1].Env.Client, s.witness)
					following.Go(func() {
						defer follower.Close()
						s.report(follower.checkFollow(ctx))
					})
					time.Sleep(time.Second)
					must(0, s.Break(c.fault))
					time.Sleep(5 * time.Second)
					if c.then != nil {
						c.then(ctx, s)
					}
				})
			})
		})
	}
}

// stage is a playground with a witness. It is watched by a shell and a page that see it as it is, and by a second pair
// that sees skewed clocks.
type stage struct {
	*playground.Cluster
	t       *testing.T
	witness *witness
	shells  []shell
	pages   []*trace.Story
	failed  []*command.FailedWrite // their Line is the key
}

func newStage(t *testing.T, nodes int) *stage {
	s := &stage{t: t, witness: newWitness()}
	s.Cluster = must(playground.Open(t.Context(), playground.Config{Nodes: nodes, FreePorts: true, Dir: t.TempDir(), Tune: func(c *node.Config) {
		c.HeartbeatTimeout, c.Network = time.Second, testsched.TCP(t).Network
		s.witness.watch(c)
	}}))
	t.Cleanup(func() { s.Close() })
	for _, option := range []grpc.DialOption{grpc.EmptyDialOption{}, skewClocks()} {
		c := must(client.Dial(s.Addresses(), client.WithDialOptions(testsched.DialOption(t), option)))
		shell, page := newShell(c, s.witness), trace.Follow(c)
		shell.Env.Playground = s.Cluster
		s.shells, s.pages = append(s.shells, shell), append(s.pages, page)
		t.Cleanup(func() {
			page.Close()
			shell.Close()
			c.Close()
		})
	}
	return s
}

func (s *stage) report(lies []string) {
	for _, lie := range lies {
		s.t.Error(lie)
	}
}

// during runs inject, a client that writes, and shells that ask. Then it repairs the cluster, and checks all again.
func (s *stage) during(length time.Duration, inject func(context.Context)) {
	ctx, cancel := context.WithTimeout(s.t.Context(), length)
	defer cancel()
	var wg sync.WaitGroup
	repeat := func(pause time.Duration, do func()) {
		wg.Go(func() {
			for time.Sleep(rand.N(2 * pause)); ctx.Err() == nil; time.Sleep(rand.N(2 * pause)) {
				do()
			}
		})
	}
	repeat(200*time.Millisecond, func() { s.put() })
	for _, shell := range s.shells {
		repeat(2*time.Second, func() { s.report(shell.checkAll(s.t.Context())) })
	}
	inject(ctx)
	wg.Wait()
	s.repair()
	for i, shell := range s.shells {
		s.report(slices.Concat(shell.checkAll(s.t.Context()), shell.checkLeader(s.t.Context(), s.Node(s.Leader()))))
		s.report(s.witness.past().refutePage(s.pages[i]))
		for _, w := range s.failed {
			s.checkWhyWrite(shell, w)
		}
	}
	s.report(s.witness.checkEvents())
	if s.t.Failed() || *showLogs {
		s.shells[0].Out.Out = s.t.Output()
		s.shells[0].Run(s.t.Context(), "events -since 1h")
	}
}

// put writes a new key, with the retries of a client.
func (s *stage) put() bool {
	began := time.Now()
	key := fmt.Sprint("k", began.UnixNano())
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Second) // most elections take less
	defer cancel()
	_, err := s.shells[0].Env.Client.Put(ctx, key, nil)
	s.witness.wrote(key, began, err == nil)
	if err != nil {
		s.failed = append(s.failed, &command.FailedWrite{Line: key, Err: err, Began: began, Ended: time.Now()})
	}
	return err == nil
}

// checkWhyWrite holds what `why write` says of a write against the store, and its events against the time of the write.
func (s *stage) checkWhyWrite(shell shell, w *command.FailedWrite) {
	var why struct {
		Summary []string
		Events  []told
	}
	shell.Env.State.FailedWrite.Store(w)
	if !shell.ask(s.t.Context(), "why write", &why) {
		s.t.Fatal("why write has no answer")
	}
	stored := must(shell.Env.Client.Get(s.t.Context(), w.Line)).KV != nil
	if slices.Contains(why.Summary, "Nothing was changed.") && stored {
		s.t.Errorf("why write: %q, but the key is stored", why.Summary)
	}
	for _, e := range why.Events {
		if e.Kind == "write-failed" && e.Time.Before(w.Began.Add(-inexact)) {
			s.t.Errorf("why write: %q is about an earlier write", e.Text)
		}
	}
}

// repair ends all faults, and waits until a write succeeds and the pages have the events.
func (s *stage) repair() {
	for end := time.Now().Add(patience); ; time.Sleep(time.Second) {
		must(s.Heal())
		for _, n := range s.Nodes() {
			_ = s.Start(s.t.Context(), n.Name) // it runs, or was removed
		}
		time.Sleep(3 * time.Second)
		if s.put() {
			time.Sleep(time.Second)
			return
		}
		if time.Now().After(end) {
			s.t.Fatal("no write succeeds after the faults")
		}
	}
}
