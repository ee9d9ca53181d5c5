package auth_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/internal/pki"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// dial returns a client that begins with all members.
func (c *cluster) dial(own *pki.Credentials) *client.Client {
	var addresses []string
	for _, m := range c.members {
		addresses = append(addresses, m.KVAddress())
	}
	cl := must(client.Dial(addresses, client.WithTLS(presenting(own)), client.WithTimeout(timeout),
		client.WithDialOptions(testsched.DialOption(c.t))))
	c.t.Cleanup(func() { cl.Close() })
	return cl
}

// call is a write as its caller has seen it.
type call struct {
	user         string
	began, ended time.Time
}

// writeUntil puts and deletes the key k until stop ends. It records its calls by their revisions.
func writeUntil(stop context.Context, t *testing.T, cl *client.Client, user string, calls *sync.Map) {
	for i := 0; stop.Err() == nil; i++ {
		ops := []client.Op{client.OpPut("k", nil)}
		if i%3 == 2 {
			ops = []client.Op{client.OpDelete("k"), client.OpPut("other", nil)}
		}
		began := time.Now()
		r, err := cl.Txn(t.Context(), client.Txn{Then: ops})
		if err != nil {
			t.Errorf("%s: %v", user, err)
			return
		}
		calls.Store(r.Revision, call{user, began, time.Now()})
		time.Sleep(50 * time.Millisecond)
	}
}

func TestVersionsHaveTheirAuthorsAndTimesOnEachMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		stop, cancel := context.WithCancel(t.Context())
		defer cancel()
		var calls sync.Map
		var writers sync.WaitGroup
		for _, user := range []string{"alice", "bob", "carol"} {
			cl := c.dial(c.user(user, readWrite("")))
			writers.Go(func() { writeUntil(stop, t, cl, user, &calls) })
		}
		for range 3 {
			time.Sleep(300 * time.Millisecond)
			leader := c.leader()
			c.kill(leader)
			c.leader()
			c.start(leader)
		}
		cancel()
		writers.Wait()
		c.do(&kvv1.RemoveUserRequest{Name: "bob"})
		c.snapshot()
		admin := c.dial(c.join("n4").credentials()) // which gets a snapshot

		for _, m := range c.members {
			authors := make(map[string]bool)
			for change, err := range must(admin.History(t.Context(), "k", client.Stale(), client.At(m.Name()))).All() {
				expect(t, err, nil)
				stored, _ := calls.Load(change.KV.ModRevision)
				want, got := stored.(call), change.KV
				if got.ModifiedBy != want.user || got.ModifiedAt.Before(want.began) ||
					got.ModifiedAt.After(want.ended) {
					t.Fatalf("%s has %+v, want %+v", m.Name(), got, want)
				}
				authors[fmt.Sprint(got.ModifiedBy, change.Deleted)] = true
			}
			if len(authors) < 4 {
				t.Errorf("%s has only the writes and deletions %v", m.Name(), authors)
			}
		}
	})
}

func TestAuthorsOfOtherWrites(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		alice, follower := c.user("alice", readWrite("app/")), c.follower()
		follower.putThroughEtcd(t, alice) // once by gRPC, and once as JSON
		follower.as(t, alice).with("kv-user", "bob").expect(put("app/k"), nil)
		follower.admin(t).expect(&kvv1.PutRequest{Key: []byte("app/k"), TtlMs: 100}, nil)
		time.Sleep(5 * time.Second)
		var got []string
		for change, err := range must(c.dial(alice).History(t.Context(), "app/k")).All() {
			expect(t, err, nil)
			got = append(got, change.KV.ModifiedBy)
		}
		if want := "[(lease) (member) alice alice alice]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
		follower.admin(t).expect(&kvv1.AddUserRequest{Name: "(member)"}, kverr.ErrInvalid)
	})
}
