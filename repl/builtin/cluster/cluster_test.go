package cluster_test

import (
	"context"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/repl/builtin/cluster"
	"kv/repl/builtin/keys"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

func table() command.Table {
	kill := &command.Command{Name: "kill", Args: "NODE…", Help: "Stop nodes at once.", Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		for _, name := range args {
			if err := env.Playground.Kill(ctx, name); err != nil {
				return nil, err
			}
		}
		return nil, nil
	}}
	start := &command.Command{Name: "start", Args: "NODE", Help: "Start a node.", Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		return nil, env.Playground.Start(ctx, args[0])
	}}
	return command.Table{{Title: "Keys", Commands: keys.Commands}, {Title: "Cluster", Commands: append(cluster.Commands, kill, start)}}
}

func TestTranscripts(t *testing.T) { transcript.Run(t, table()) }

// listen returns a free port.
func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := testsched.TCP(t).Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestJoinAndRemove(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		kv := listen(t)
		n, err := node.Open(node.Config{Name: "n2", DataDir: t.TempDir(), KVListener: kv, RaftListener: listen(t), Network: testsched.TCP(t).Network})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Kill() })
		s := transcript.Start(t, table(), 1)
		asked, agree := "", false
		transcript.PersonIn(s.Env).Confirms = func(question string) bool {
			asked = question
			return agree
		}
		run := func(line string) {
			t.Helper()
			var failed strings.Builder
			s.Err.Out = &failed
			if code, _ := s.Run(t.Context(), line); code != print.ExitOK {
				t.Fatalf("%s: %s", line, failed.String())
			}
		}
		run("expect status " + kv.Addr().String() + " contains waiting")
		run("expect join " + kv.Addr().String() + " == n2")
		run("expect members matches 'n2\tfollower' within 20s")

		run("remove n2")
		if want := "1 of 1 voter would be reachable, 1 is needed. Remove n2 for good?"; asked != want {
			t.Errorf("asked %q\nwant  %q", asked, want)
		}
		run("expect members contains n2") // not removed, as the answer was no
		agree = true
		run("remove n2")
		if m, err := s.Env.Client.Members(t.Context()); err != nil || strings.Join(m.Names(), " ") != "n1" {
			t.Errorf("the members are %v, %v", m.Names(), err)
		}
	})
}

// The members are asked for their hashes while they apply further entries, at a low or a high rate.
func TestDiffUnderLoad(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, pause := range []time.Duration{25 * time.Millisecond, 3 * time.Millisecond} {
		testsched.Virtual(t, func(t *testing.T) {
			s := transcript.Start(t, table(), 3)
			far := func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
				time.Sleep(50*time.Millisecond + rand.N(100*time.Millisecond))
				return invoke(ctx, method, req, reply, cc, opts...)
			}
			near := s.Env.Client
			s.Env.Client = check(client.Dial(s.Env.Playground.Addresses(), client.WithDialOptions(testsched.DialOption(t), grpc.WithUnaryInterceptor(far))))
			defer s.Env.Client.Close()
			ctx, stop := context.WithCancel(t.Context())
			var writer sync.WaitGroup
			defer writer.Wait()
			defer stop()
			writer.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(pause) {
					_, _ = near.Put(ctx, "a", nil) // fails when it is stopped
				}
			})
			if got := output(t, s, "diff"); !strings.HasPrefix(got, "OK") {
				t.Errorf("with a write every %v: %s", pause, got)
			}
		})
	}
}
