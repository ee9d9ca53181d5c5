package route

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Addresses in the network of dns_test.go.
const firstMember, secondMember, frozenMember = "10.0.0.1:1", "10.0.0.2:1", "10.0.0.9:1"

// routerOfKnownCluster returns a Router that asks nothing in the background, so its addresses keep their order.
func routerOfKnownCluster(t *testing.T, n *network, addresses ...string) *Router {
	r := n.router(t, 10*time.Second, addresses...)
	r.cfg.Anonymous, r.members.id = true, "a"
	return r
}

// runScripted runs a request whose attempts end as script says. It returns the addresses of the attempts.
func runScripted(ctx context.Context, r *Router, kind Kind, script func(address string) error) ([]string, error) {
	var mu sync.Mutex
	var asked []string
	q := request{Options: Options{Kind: kind, ID: new(kvv1.RequestID)}}
	q.send = func(_ context.Context, c *conn) (answer, error) {
		mu.Lock()
		asked = append(asked, c.address)
		mu.Unlock()
		return new(kvv1.StatusResponse), script(c.address)
	}
	err := r.run(ctx, &q)
	return asked, err
}

func TestOpenAttemptDecidesWriteAfterTheKeyHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := routerOfKnownCluster(t, newNetwork(t, 0), firstMember, secondMember)
		written := time.Now().Add(time.Second)
		r.FollowKey(func() Key {
			if time.Now().Before(written) {
				return Key{}
			}
			return Key{Version: 1, Written: written}
		})
		asked, err := runScripted(t.Context(), r, Write, func(string) error {
			time.Sleep(7 * time.Second) // longer than the hedge delay
			return nil
		})
		if err != nil || len(asked) != 1 {
			t.Errorf("attempts at %v: %v", asked, err)
		}
	})
}

func TestRequestEndsWhenItsClusterIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := routerOfKnownCluster(t, newNetwork(t, 0), firstMember, secondMember)
		began := time.Now()
		asked, err := runScripted(t.Context(), r, Write, func(string) error {
			r.Forget()
			return kverr.ErrNoLeader
		})
		if !errors.Is(err, kverr.ErrClusterMismatch) || len(asked) != 1 || time.Since(began) > 0 {
			t.Errorf("attempts at %v, and after %v: %v", asked, time.Since(began), err)
		}
	})
}

func TestTimeEndsDuringALateLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := routerOfKnownCluster(t, newNetwork(t, time.Minute), firstMember, "db2:1", secondMember)
		ctx, cancel := context.WithTimeout(t.Context(), redialTimeout/2)
		defer cancel()
		asked, err := runScripted(ctx, r, Write, func(string) error { return kverr.ErrNoLeader })
		if len(asked) != 1 || !errors.Is(err, kverr.ErrNoLeader) || kverr.From(err).Outcome != kverr.NotDone {
			t.Fatalf("attempts at %v: %v", asked, err)
		}
		if text := err.Error(); !strings.Contains(text, "no answer from DNS") || strings.Contains(text, secondMember) {
			t.Errorf("the error must name the lookup, and no later address: %v", err)
		}
	})
}

func TestLeaderThatIsElectedWhileConnectingComesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := routerOfKnownCluster(t, newNetwork(t, 0), frozenMember, firstMember)
		time.AfterFunc(attemptDelay/2, func() {
			r.members.noteLeader(kverr.Leader{Name: "n2", Address: secondMember, Term: 2}, "")
		})
		asked, err := runScripted(t.Context(), r, Write, func(string) error { return nil })
		if err != nil || !slices.Equal(asked, []string{secondMember}) {
			t.Errorf("attempts at %v: %v", asked, err)
		}
	})
}

// A reply that is already there would cut the wait for DNS short, and the address would fail without its chance.
func TestWaitingReplyIsJudgedBeforeTheNextAddressIsChosen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		n := newNetwork(t, 7*time.Second+redialTimeout/2)
		n.listeners["10.0.0.5:1"] = n.listeners[firstMember]
		r := routerOfKnownCluster(t, n, firstMember, secondMember, "db1:1", "10.0.0.5:1")
		go r.pool.connect(t.Context(), "db1:1")

		// The second member's reply arrives while the request judges that of the first.
		judging := make(chan struct{})
		r.AwaitKeyAfterRefusal(func(context.Context) {
			close(judging)
			synctest.Wait()
		})
		asked, err := runScripted(t.Context(), r, Write, func(address string) error {
			switch address {
			case firstMember:
				time.Sleep(time.Until(began.Add(7 * time.Second)))
				return kverr.ErrUnauthenticated
			case secondMember:
				<-judging
				return kverr.ErrNoLeader
			}
			return nil
		})
		if err != nil || !slices.Equal(asked, []string{firstMember, secondMember, "db1:1"}) {
			t.Errorf("attempts at %v: %v", asked, err)
		}
	})
}
