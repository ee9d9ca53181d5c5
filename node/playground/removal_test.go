package playground

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// callFilter limits the addresses that members can call.
type callFilter struct{ allowed atomic.Pointer[[]string] } // nil allows all

func (f *callFilter) refused(target string) error {
	if allowed := f.allowed.Load(); allowed != nil && !slices.ContainsFunc(*allowed, func(addr string) bool { return target == addr || target == "passthrough:///"+addr }) {
		return status.Error(codes.Unavailable, "the test blocks this call")
	}
	return nil
}

func (f *callFilter) dialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if err := f.refused(cc.Target()); err != nil {
				return err
			}
			return invoke(ctx, method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, stream grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			if err := f.refused(cc.Target()); err != nil {
				return nil, err
			}
			return stream(ctx, desc, cc, method, opts...)
		}),
	}
}

// A learner that was removed before any log entry reached it stops like every removed member, also
// after a restart.
func TestRemoveUnreachableLearner(t *testing.T) {
	t.Parallel()
	for name, restarts := range map[string]bool{"while it runs": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				var filter callFilter
				c := newCluster(t, 3, func(cfg *node.Config) {
					if cfg.Name != "n4" {
						cfg.DialOptions = append(cfg.DialOptions, filter.dialOptions()...)
					}
				})
				addresses := make([]string, 0, 3)
				for _, name := range c.Names() {
					addr := info(c, name).RaftAddress
					addresses = append(addresses, addr)
				}
				filter.allowed.Store(&addresses)

				soon, cancel := context.WithTimeout(testContext(t), 3*time.Second)
				defer cancel()
				if _, votes, err := c.Add(soon, "n4"); err != nil || votes {
					t.Fatalf("add n4: votes %t, %v; want a learner that receives nothing", votes, err)
				}
				n4 := c.Node("n4")
				if restarts {
					must(t, c.Kill(testContext(t), "n4"))
				}
				if _, err := dial(t, c, "n1", "n2", "n3").RemoveMember(testContext(t), "n4"); err != nil {
					t.Fatal(err)
				}
				if restarts {
					must(t, c.Start(testContext(t), "n4"))
					n4 = c.Node("n4")
				}
				waitFor(t, c, "n4 to learn that it was removed", func() bool { return n4.Err() != nil })
				if !errors.Is(n4.Err(), kverr.ErrRemoved) {
					t.Fatalf("n4 ended with %v, want ErrRemoved", n4.Err())
				}
				if state := info(c, "n4").State; state != Removed {
					t.Errorf("n4 is %s", state)
				}
			})
		})
	}
}

// A member can be asked to remove itself. It answers before it stops, as the leader and as a follower.
func TestRemoveSelf(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 5, nil)
		leader := waitLeader(t, c, "")
		for _, name := range []string{others(c, leader)[0], leader} {
			cl := dial(t, c, name)
			put(t, cl, "k", "v")
			if _, err := cl.RemoveMember(testContext(t), name); err != nil {
				t.Fatalf("%s removes itself: %v", name, err)
			}
		}
		waitLeader(t, c, leader)
	})
}

// A member that was down while another was replaced votes for the newcomer, which its log does not name yet.
func TestVoteForAnUnknownMember(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := testContext(t), newCluster(t, 3, nil)
		cl := dial(t, c)
		must(t, c.Kill(ctx, "n3"))
		_, _, err := c.Add(ctx, "n4")
		must(t, err)
		must(t, c.Node("n4").AwaitVoter(ctx))
		waitFor(t, c, "the removal", func() bool {
			_, err := cl.RemoveMember(ctx, "n2")
			return (err == nil || errors.Is(err, kverr.ErrMemberNotFound)) && len(c.Node("n4").Voters()) == 3
		})
		put(t, cl, "k", "v")
		must(t, c.Kill(ctx, "n1"))
		must(t, c.Start(ctx, "n3"))
		waitLeader(t, c, "")
		get(t, dial(t, c, "n3"), "k", "v")
	})
}

// A member that starts from a snapshot, and has no leader to let it apply its log, knows a replaced member from the one and
// its successor from the other.
func TestMembersAfterReplacement(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := newCluster(t, 3, nil), testContext(t)
		cl := dial(t, c)
		waitAgree(t, c)
		_, err := cl.Snapshot(ctx, "n1", 0)
		must(t, err)
		must(t, c.Kill(ctx, "n3"))
		_, err = cl.RemoveMember(ctx, "n3")
		must(t, err)
		must(t, c.Wipe(ctx, "n3"))
		_, _, err = c.Add(ctx, "n3")
		must(t, err)
		waitAgree(t, c)
		for _, name := range c.Names() {
			must(t, c.Kill(ctx, name))
		}
		must(t, c.Start(ctx, "n1"))

		// Not package client, which removes such names for members of older releases.
		conn, err := grpc.NewClient("passthrough:///"+info(c, "n1").KVAddress, testsched.DialOption(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
		must(t, err)
		defer conn.Close()
		resp, err := kvv1.NewClusterClient(conn).Members(ctx, new(kvv1.MembersRequest))
		must(t, err)
		if all := resp.GetMembers(); len(all) != 3 || !all[2].GetVoter() || all[2].GetMember().GetKvAddress() == "" {
			t.Errorf("the members are %v", all)
		}
	})
}
