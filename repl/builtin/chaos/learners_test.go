//go:build slow

package chaos_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/check"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

func withTwoLearners(t *testing.T) *script.Session {
	s := transcript.Start(t, table, 3)
	for _, name := range []string{"n4", "n5"} {
		if _, isReady, err := s.Env.Playground.AddAs(t.Context(), name, true); !isReady {
			t.Fatal(err)
		}
	}
	return s
}

// All reads go to the learners, while any two of the five members are killed again and again.
func TestReadsAtLearnersAreLinearizable(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s, history, ctx := withTwoLearners(t), check.NewHistory(0), t.Context()
		c, end := s.Env.Client, time.Now().Add(20*time.Second)
		var clients sync.WaitGroup
		reads := make([]int, 2)
		for i := range reads {
			clients.Go(func() {
				for n := 0; time.Now().Before(end); n++ {
					value := fmt.Sprint(i, "-", n)
					writing := history.Begin(check.Operation{Kind: check.Put, Key: "k", Value: value})
					writing.Put(c.Put(ctx, "k", []byte(value)))
					reading := history.Begin(check.Operation{Kind: check.Get, Key: "k"})
					r, err := c.Get(ctx, "k", client.At(fmt.Sprint("n", 4+i)))
					if reading.Get(r, err); err == nil {
						reads[i]++
					}
					time.Sleep(50 * time.Millisecond)
				}
			})
		}
		random, p := rand.New(rand.NewPCG(1, 2)), s.Env.Playground
		for time.Now().Before(end) {
			victims := []string{p.Leader(), p.Names()[random.IntN(5)]}
			for _, name := range victims {
				_ = p.Kill(ctx, name) // there may be no leader, and the two may be the same
			}
			time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
			for _, name := range victims {
				_ = p.Start(ctx, name)
			}
			time.Sleep(2 * time.Second)
		}
		clients.Wait()
		if r := history.Check(); !r.Linearizable || min(reads[0], reads[1]) < 10 {
			t.Errorf("after %v reads: %s", reads, r.Reason)
		}
	})
}

func TestChaosKeepsLearners(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := withTwoLearners(t)
		code, out, errs := run(t, s, "chaos -seed 5 -for 15s -rate 20 -faults replace")
		voters := s.Env.Playground.Voters()
		replaced := strings.Contains(out, "replace n4") || strings.Contains(out, "replace n5")
		if code != 0 || !replaced || len(voters) != 3 {
			t.Errorf("exit code %d, and the voters are %v:\n%s%s", code, voters, out, errs)
		}
	})
}
