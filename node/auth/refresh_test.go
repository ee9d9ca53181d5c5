package auth_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const listMembers = kvv1.Cluster_Members_FullMethodName

func TestOnlyAClientInUseAsksForNewMembers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := &cluster{t: t}, t.Context()
		file := c.loginFile("alice", c.open("n1", "").KVAddress())
		var questions atomic.Int32
		count := around(listMembers, func(_ context.Context, _ any, call func() error) error {
			questions.Add(1)
			return call()
		})
		watching, renewing := dialFile(t, file, count), dialFile(t, file, count)
		idle, watchingAtN1 := dialFile(t, file, count), dialFile(t, file, count)
		follow(t, watching, "app/k")
		must(concurrency.NewSession(ctx, renewing, 20*time.Second))
		must(idle.Get(ctx, "app/k"))
		go must(watchingAtN1.WatchKey(ctx, "app/k", client.WatchAt("n1"))).All()(func(client.Changes, error) bool {
			return true
		})
		time.Sleep(time.Second / 10)

		n2 := c.join("n2").KVAddress()
		time.Sleep(10 * time.Second)
		knowsN2 := func(c *client.Client) bool { return slices.Contains(c.Addresses(), n2) }
		if !knowsN2(watching) || !knowsN2(renewing) {
			t.Errorf("a client in use does not know n2 after 10 s: %v, %v", watching, renewing)
		}
		if knowsN2(idle) || knowsN2(watchingAtN1) {
			t.Errorf("an idle client, or one that has named its member, has asked: %v, %v", idle, watchingAtN1)
		}
		must(idle.Get(ctx, "app/k"))
		await(t, "the idle client to learn from its request", func() bool { return knowsN2(idle) })

		renewing.Close()
		time.Sleep(40 * time.Second) // its lease ends
		before := questions.Load()
		time.Sleep(20 * time.Second)
		if asked := questions.Load() - before; asked > 0 {
			t.Errorf("%d questions for the members of a cluster whose log has not grown", asked)
		}
	})
}

func TestRefreshTakesOnlyTheListOfTheLeader(t *testing.T) {
	testsched.Slow(t)
	for name, spoil := range map[string]func(*kvv1.MembersResponse) error{
		"no answer":       func(*kvv1.MembersResponse) error { return kverr.ErrLostConnection },
		"a follower":      func(m *kvv1.MembersResponse) error { m.FromLeader = false; return nil },
		"a former leader": func(m *kvv1.MembersResponse) error { m.Header.Term--; return nil },
		"another cluster": func(m *kvv1.MembersResponse) error { m.Header.ClusterId = "other"; return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c := &cluster{t: t}
				file := c.loginFile("alice", c.open("n1", "").KVAddress())
				c.join("n2")
				var questions atomic.Int32
				spoilRefresh := around(listMembers, func(_ context.Context, reply any, call func() error) error {
					if err := call(); err != nil || questions.Add(1) == 1 {
						return err
					}
					list := reply.(*kvv1.MembersResponse)
					list.Members = list.Members[:1]
					return spoil(list)
				})
				alice := dialFile(t, file, spoilRefresh)
				want := []string{c.members[0].KVAddress(), c.members[1].KVAddress()}
				for range 2 {
					must(alice.Put(t.Context(), "app/k", nil))
					time.Sleep(6 * time.Second)
				}
				if got := alice.Addresses(); questions.Load() != 2 || !slices.Equal(got, want) {
					t.Errorf("after %d questions the client has %v, want 2 and %v", questions.Load(), got, want)
				}
			})
		})
	}
}

func TestClientThatGetsOnlyConflictsLearnsNewMembers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t}
		n1 := c.open("n1", "")
		file := c.loginFile("standby", n1.KVAddress())
		putOnce(t, file)
		standby := dialFile(t, file)
		tryToTakeOver := func() {
			t.Helper()
			_, err := standby.Put(t.Context(), "app/k", nil, client.IfAbsent())
			expect(t, err, client.ErrConflict)
			time.Sleep(time.Second)
		}
		tryToTakeOver()
		c.join("n2")
		c.join("n3")
		for range 10 {
			tryToTakeOver()
		}
		c.kill(n1)
		tryToTakeOver()
	})
}
