//go:build slow

package repl

import (
	"errors"
	"flag"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"kv/client"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

// callFromOldCluster asks nodes for their votes, as a member of the cluster that has had their names and ports before.
func (p *typist) callFromOldCluster(caller string, names ...string) {
	for _, name := range names {
		n, _ := p.nodes.Describe(name)
		conn, err := grpc.NewClient("passthrough:///"+n.RaftAddress,
			grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(p.T))
		if err != nil {
			p.Fatal(err)
		}
		defer conn.Close()
		ctx := metadata.AppendToOutgoingContext(p.Context(),
			"kv-cluster", "c0ffee", "kv-from", caller+"@old", "kv-to", name+"@old")
		_, err = kvv1.NewRaftClient(conn).RequestPreVote(ctx, new(kvv1.RequestPreVoteRequest))
		if !errors.Is(kverr.FromStatus(err), kverr.ErrClusterMismatch) {
			p.Fatalf("%s answers another cluster with %v", name, err)
		}
	}
}

// TestOldNodeCallsNewCluster: a person has started over, and has overlooked the node n4 of the old cluster.
func TestOldNodeCallsNewCluster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		called          []string
		refusal         *kverr.Error
		ofPut, ofHealth int // exit codes
	}{
		"the leader":  {[]string{"n1"}, kverr.ErrNoLeader, print.ExitNoQuorum, print.ExitNoQuorum},
		"all members": {[]string{"n1", "n2", "n3"}, kverr.ErrClusterMismatch, print.ExitFailed, print.ExitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withTypist(t, 3, true, func(p *typist) {
				p.types("transfer n1", 0)
				p.callFromOldCluster("n4", c.called...)
				called := time.Now()
				time.Sleep(time.Second)

				follower, _ := p.nodes.Describe("n2")
				network := client.WithDialOptions(testsched.DialOption(p.T))
				program, err := client.Dial([]string{follower.KVAddress}, network)
				if err != nil {
					p.Fatal(err)
				}
				defer program.Close()
				_, err = program.Put(p.Context(), "a", nil)
				if !errors.Is(err, c.refusal) || client.OutcomeOf(err) != client.NotDone {
					p.Fatalf("a program gets %v, want %v", err, c.refusal)
				}
				for text, want := range map[string]bool{`"n4"`: true, "a minute": true, "another program": false} {
					if strings.Contains(err.Error(), text) != want {
						p.Errorf("has %q: %t, want %t: %v", text, !want, want, err)
					}
				}

				p.session.Err.Terminal = true
				for _, step := range []struct {
					line string
					code int
				}{{"put a 1", c.ofPut}, {"why", 0}, {"health", c.ofHealth}} {
					p.types(step.line, step.code,
						"n1 serves no keys", "the last call came from n4", "ends a minute after the last call")
					wrongs := []string{"another program", "election", "no leader", "All is well", "use another member"}
					for _, wrong := range wrongs {
						if strings.Contains(p.shown, wrong) {
							p.Errorf("%s says %q: %s", step.line, wrong, p.shown)
						}
					}
				}

				time.Sleep(time.Until(called.Add(59 * time.Second)))
				p.types("why", 0, "the last call came from n4, 59.0 s ago")
				time.Sleep(2 * time.Second)
				p.types("why election", 0, "All is well")
				p.types("put a 1; health", 0)
			})
		})
	}
}

// A node that an old cluster calls refuses keys only while the new cluster has none. `why` follows the same rule.
func TestOldNodeCallsFollower(t *testing.T) {
	t.Parallel()
	withTypist(t, 3, true, func(p *typist) {
		p.session.Err.Terminal = true
		p.types("transfer n1", 0)
		p.callFromOldCluster("n4", "n2")
		p.types("why", 0, "n2 serves no keys", "ago. This ends a minute after the last call. Writes go on")
		p.types("get a -at n2", print.ExitFailed, "n2 serves no keys", "came from n4", "use another member")
		p.types("put a 1; expect get a == 1 @all within 5s; get a -at n2", 0)
		p.types("why", 0, "All is well")
		p.types("health", print.ExitFailed, "the last call came from n4")
	})
}

// The refusal of keys explains no other failure, and a script gets the advice for an operator.
func TestOldNodeIsNotBlamedForAll(t *testing.T) {
	t.Parallel()
	withTypist(t, 3, true, func(p *typist) {
		p.session.Out.Terminal, p.session.Err.Terminal = true, true
		p.types("transfer n1", 0)
		p.callFromOldCluster("n4", "n1", "n2", "n3")
		_ = p.nodes.Kill(p.Context(), "n2")
		_ = p.nodes.Kill(p.Context(), "n3")
		time.Sleep(5 * time.Second)
		p.types("transfer n2", print.ExitNoQuorum, "no majority")
		p.types("why", 0, "ago. This ends a minute after the last call.", "n1 stepped down")

		p.session.Env.Audience, p.session.Env.Person, p.session.Single = command.Unattended, command.Nobody{}, true
		p.session.Global = func(*flag.FlagSet) func(*command.Env) error { return nil }
		p.types("get a -at n1", print.ExitFailed, "start it with -join", "Use the address of another member")
	})
}
