package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func at(ms int) time.Time { return time.UnixMilli(int64(ms)) }

func aLease(id uint64, ttl int) fsm.Lease {
	return fsm.Lease{Grant: id, TTL: time.Duration(ttl) * time.Millisecond}
}

func expired(d *deadlines, ms int) []uint64 {
	ids := d.expire(at(ms), 100)
	slices.Sort(ids)
	return ids
}

func TestDeadlines(t *testing.T) {
	t.Parallel()
	d := newDeadlines()
	d.add(aLease(1, 100), at(0))
	d.add(aLease(2, 300), at(0))
	d.add(aLease(1, 100), at(90)) // known already
	if got := expired(d, 99); len(got) != 0 {
		t.Errorf("expired at 99: %v", got)
	}
	if ttl, ok := d.renew(1, at(99)); !ok || ttl != 100*time.Millisecond {
		t.Errorf("renew: %v, %v", ttl, ok)
	}
	if _, ok := d.renew(1, at(50)); !ok || d.remaining(1, at(99)) != 100*time.Millisecond {
		t.Errorf("a request that arrived earlier shortened the lease to %v", d.remaining(1, at(99)))
	}
	if got := expired(d, 150); len(got) != 0 {
		t.Errorf("expired at 150 although renewed: %v", got)
	}
	if got := expired(d, 199); !slices.Equal(got, []uint64{1}) {
		t.Errorf("expired at 199: %v", got)
	}
	d.add(aLease(1, 100), at(199))
	if _, ok := d.renew(1, at(199)); ok || d.remaining(1, at(0)) != 0 {
		t.Error("an expired lease is kept alive")
	}
	if got := expired(d, 200); !slices.Equal(got, []uint64{1}) {
		t.Errorf("a lease that could not be revoked is not tried again: %v", got)
	}
	d.remove(1)
	if got := expired(d, 1000); !slices.Equal(got, []uint64{2}) {
		t.Errorf("expired at the end: %v", got)
	}
	if _, ok := d.renew(7, at(0)); ok {
		t.Error("an unknown lease is kept alive")
	}
}

func TestRenewalThatWaitedThroughAStall(t *testing.T) {
	t.Parallel()
	d := newDeadlines()
	d.add(aLease(1, 5000), at(0))
	d.spare(at(10_000))
	d.renew(1, at(1000))
	d.spare(at(20_000))
	if left := d.remaining(1, at(20_000)); left != grace {
		t.Errorf("after the second stall it has %v", left)
	}
}

// Random leases against a map of deadlines.
func TestDeadlinesAgainstAModel(t *testing.T) {
	t.Parallel()
	for range 200 {
		seed := rand.Uint64()
		rng := rand.New(rand.NewPCG(seed, 0))
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			d, now, next := newDeadlines(), 0, uint64(0)
			type lease struct{ ttl, deadline int }
			model := map[uint64]lease{}
			ended := map[uint64]bool{}
			for range 300 {
				now += rng.IntN(20)
				id := 1 + rng.Uint64N(next+1)
				l, alive := model[id]
				switch rng.IntN(5) {
				case 0:
					next++
					ttl := 1 + rng.IntN(200)
					d.add(aLease(next, ttl), at(now))
					model[next] = lease{ttl, now + ttl}
				case 1:
					arrived := now - rng.IntN(30)
					if _, ok := d.renew(id, at(arrived)); ok != alive {
						t.Fatalf("renew %d at %d: %v, want %v", id, now, ok, alive)
					}
					if alive {
						model[id] = lease{l.ttl, max(l.deadline, arrived+l.ttl)}
					}
				case 2:
					d.remove(id)
					delete(model, id)
					delete(ended, id)
				case 3:
					if got, want := d.remaining(id, at(now)), time.Duration(max(l.deadline-now, 0))*time.Millisecond; got != want {
						t.Fatalf("remaining of %d: %v, want %v", id, got, want)
					}
				default:
					for id, l := range model {
						if l.deadline <= now {
							ended[id] = true
							delete(model, id)
						}
					}
					if got := expired(d, now); len(got) != min(len(ended), 100) {
						t.Fatalf("expired at %d: %v, want %v", now, got, ended)
					}
				}
			}
		})
	}
}

// newLessor returns a Lessor over a state machine that it writes to at once.
func newLessor(m *fsmtest.Machine) *Lessor {
	return New(Config{
		Machine: m.Machine,
		WriteOwn: func(_ context.Context, c *kvv1.Command) error {
			return m.Try(c).Err
		},
		Confirm: func(context.Context) error { return nil },
		Header:  func(revision uint64) *kvv1.Header { return &kvv1.Header{Revision: revision} },
		Now:     time.Now,
		Logger:  slog.New(slog.DiscardHandler),
	})
}

func TestLeasesThatEndedAreForgotten(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l, d := newLessor(m), newDeadlines()
	l.setDeadlines(d)
	for range readAtOnce + 100 {
		m.Grant(time.Hour)
	}
	l.addNew(d)
	for id := range uint64(readAtOnce + 60) {
		m.Revoke(id + 1)
	}
	l.addNew(d)
	if len(d.byGrant) != 40 {
		t.Errorf("%d leases have deadlines, want 40", len(d.byGrant))
	}
}

// A leader that is deposed and elected again, between the arrival of a keep-alive and its
// answer, has new deadlines. They lack the renewal, so the client must repeat it.
func TestKeepAliveAcrossElections(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	id := m.Grant(time.Second)
	elect := sync.OnceFunc(func() { l.setDeadlines(l.newTerm()) })
	l.cfg.Confirm = func(context.Context) error { elect(); return nil }
	l.setDeadlines(l.newTerm())
	if _, err := l.KeepAliveLease(t.Context(), &kvv1.KeepAliveLeaseRequest{Lease: id}); !errors.Is(err, kverr.ErrNoLeader) {
		t.Errorf("across the election: %v", err)
	}
	resp, err := l.KeepAliveLease(t.Context(), &kvv1.KeepAliveLeaseRequest{Lease: id})
	if err != nil || resp.GetTtlMs() != 1000 {
		t.Errorf("%v, %v", resp, err)
	}
}

// A lease ends when its TTL is over, not when another one is granted or kept alive.
func TestRunRevokesAtTheDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := fsmtest.New(t)
		l := newLessor(m)
		keepAlive := func(id uint64) error {
			_, err := l.KeepAliveLease(t.Context(), &kvv1.KeepAliveLeaseRequest{Lease: id})
			return err
		}
		if err := keepAlive(1); !errors.Is(err, kverr.ErrNoLeader) {
			t.Errorf("before the leader is ready: %v", err)
		}
		m.Put("v", "k") // a leader has applied an entry of its term
		go l.Run(t.Context())
		time.Sleep(time.Hour) // no leases: it sleeps
		long, short := m.Grant(10*time.Second), m.Grant(time.Second)
		l.Notify()
		time.Sleep(990 * time.Millisecond)
		if !l.exists(short) {
			t.Error("the short lease ended early")
		}
		time.Sleep(10*time.Millisecond + 2*minPause)
		if l.exists(short) || !l.exists(long) {
			t.Errorf("after a second: the short lease exists: %v, the long one: %v", l.exists(short), l.exists(long))
		}
		if err := keepAlive(short); !errors.Is(err, kverr.ErrLeaseNotFound) {
			t.Errorf("keeping the expired lease alive: %v", err)
		}
		if err := keepAlive(long); err != nil {
			t.Error(err)
		}
		time.Sleep(9990 * time.Millisecond)
		if !l.exists(long) {
			t.Error("the long lease ended early")
		}
		time.Sleep(10*time.Millisecond + 2*minPause)
		if l.exists(long) {
			t.Error("the long lease did not end")
		}
	})
}

// A lease whose revocation has failed is not kept alive, and ends as soon as the log works again.
func TestFailedRevocationIsRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := fsmtest.New(t)
		l := newLessor(m)
		write, repaired := l.cfg.WriteOwn, time.Now().Add(2*time.Second)
		l.cfg.WriteOwn = func(ctx context.Context, c *kvv1.Command) error {
			if time.Now().Before(repaired) {
				return kverr.ErrTimeout
			}
			return write(ctx, c)
		}
		id := m.Grant(time.Second)
		go l.Run(t.Context())
		time.Sleep(1500 * time.Millisecond)
		if _, errs := l.Renew(t.Context(), []uint64{id}); !errors.Is(errs[0], kverr.ErrLeaseNotFound) {
			t.Errorf("renewing a lease whose revocation may be in the log: %v", errs[0])
		}
		time.Sleep(time.Until(repaired) + 2*minPause)
		if l.exists(id) {
			t.Error("an expired lease still exists although the log works again")
		}
	})
}

// The member may lead again before Run is called, and its old deadlines lack the renewals of other leaders.
func TestDeadlinesEndWithTheLeadership(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	m.Grant(time.Hour)
	deposed, cancel := context.WithCancel(t.Context())
	cancel()
	l.Run(deposed)
	if resp, err := l.ListLeases(t.Context(), new(kvv1.ListLeasesRequest)); !errors.Is(err, kverr.ErrNoLeader) {
		t.Errorf("a member has answered from the deadlines of an earlier term: %v, %v", resp, err)
	}
}

// While the leader stalls, nobody can renew a lease. Its owner gets time to do that afterwards, but only once.
func TestStallSparesLeases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := fsmtest.New(t)
		l := newLessor(m)
		m.Put("v", "k")
		l.setDeadlines(l.newTerm())
		renewed, abandoned := m.Grant(5*time.Second), m.Grant(5*time.Second)
		l.revokeExpired(t.Context())
		for _, survives := range []bool{true, false} {
			time.Sleep(10 * time.Second)
			l.revokeExpired(t.Context())
			if _, err := l.KeepAliveLease(t.Context(), &kvv1.KeepAliveLeaseRequest{Lease: renewed}); err != nil {
				t.Errorf("renewing after a stall: %v", err)
			}
			if l.exists(abandoned) != survives {
				t.Errorf("the abandoned lease exists: %t", !survives)
			}
		}
	})
}

func grantID(m *fsmtest.Machine, id, ttlMs uint64) {
	m.Do(&kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: &kvv1.GrantLeaseRequest{Lease: id, TtlMs: ttlMs}}})
}

// An ID that is granted again ends by its own deadline, even if the expiry of the earlier grant was already proposed.
func TestReusedID(t *testing.T) {
	t.Parallel()
	for _, proposed := range []bool{false, true} {
		m, now := fsmtest.New(t), 0
		l := newLessor(m)
		m.Put("v", "k")
		l.setDeadlines(l.newTerm())
		grantAgain := sync.OnceFunc(func() { m.Revoke(7); grantID(m, 7, 5000) })
		l.cfg.Now = func() time.Time { return at(now) }
		l.cfg.WriteOwn = func(_ context.Context, c *kvv1.Command) error { grantAgain(); return m.Try(c).Err }
		grantID(m, 1<<64-1, 9e12)
		grantID(m, 7, 1000)
		l.revokeExpired(t.Context())
		if !proposed {
			grantAgain()
		}
		for _, now = range []int{1000, 1000, 5999, 6000} {
			l.revokeExpired(t.Context())
			if _, exists := m.Lease(7); exists != (now < 6000) {
				t.Errorf("proposed %t: at %d ms the lease exists: %t", proposed, now, exists)
			}
		}
		if _, err := l.KeepAliveLease(t.Context(), &kvv1.KeepAliveLeaseRequest{Lease: 1<<64 - 1}); err != nil {
			t.Errorf("the longest lease: %v", err)
		}
	}
}

// A lease ends while it is listed, and another user gets its ID. The caller was only checked against the first owner.
func TestListShowsNoKeysOfTheNextLeaseWithAnID(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	l.setDeadlines(l.newTerm())
	grantID(m, 7, 1000)
	l.cfg.Now = func() time.Time { // ListLeases reads the clock between the lease and its keys
		m.Revoke(7)
		grantID(m, 7, 1000)
		m.Do(&kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte("secret"), Lease: 7}}})
		return time.Now()
	}
	resp, err := l.ListLeases(t.Context(), &kvv1.ListLeasesRequest{Lease: 7})
	if !errors.Is(err, kverr.ErrLeaseNotFound) {
		t.Errorf("a lease that has ended must not show the keys of its successor: %v, %v", resp, err)
	}
}

func TestNoLeaseIsListedWithoutAMajority(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	l.setDeadlines(l.newTerm())
	l.cfg.Confirm = func(context.Context) error { return kverr.ErrNoQuorum }
	for _, id := range []uint64{0, m.Grant(time.Hour), 1000} {
		resp, err := l.ListLeases(t.Context(), &kvv1.ListLeasesRequest{Lease: id})
		if !errors.Is(err, kverr.ErrNoQuorum) {
			t.Errorf("a leader that may be deposed has answered for lease %d: %v, %v", id, resp, err)
		}
	}
}

func TestKeysInPages(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	l.setDeadlines(newDeadlines())
	grantID(m, 7, 1000)
	for i := range 2 * maxListedKeys {
		m.Do(&kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: fmt.Appendf(nil, "%04d", i), Lease: 7}}})
	}
	for after, first := range map[string]string{"": "0000", "0999": "1000"} {
		resp, err := l.ListLeases(t.Context(), &kvv1.ListLeasesRequest{Lease: 7, AfterKey: []byte(after)})
		if err != nil {
			t.Fatal(err)
		}
		if len(resp.Leases[0].Keys) == 0 {
			t.Fatalf("a page must skip no key, but the page after %q is empty", after)
		}
		if keys := resp.Leases[0].Keys; len(keys) != maxListedKeys || string(keys[0]) != first || resp.More != (after == "") {
			t.Errorf("after %q: %d keys from %q on, more %t", after, len(keys), keys[0], resp.More)
		}
	}
	const next = "0999\x00"
	m.Do(&kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte(next), Lease: 7}}})
	if keys, _ := l.keys(7, []byte("0999")); string(keys[0]) != next {
		t.Errorf("a page must skip no key, but begins with %q instead of %q", keys[0], next)
	}
}

func TestLongKeysInPages(t *testing.T) {
	t.Parallel()
	const keyBytes = 4 << 10
	m := fsmtest.New(t)
	grantID(m, 7, 1000)
	for i := range maxListedKeyBytes/keyBytes + 1 {
		put := &kvv1.PutRequest{Key: fmt.Appendf(nil, "%0*d", keyBytes, i), Lease: 7}
		m.Do(&kvv1.Command{Op: &kvv1.Command_Put{Put: put}})
	}
	if keys, more := newLessor(m).keys(7, nil); len(keys)*keyBytes != maxListedKeyBytes || !more {
		t.Errorf("a page has %d bytes of keys, want %d; more is %t", len(keys)*keyBytes, maxListedKeyBytes, more)
	}
}

func TestStallShortensNoLease(t *testing.T) {
	t.Parallel()
	for _, ttl := range []int{1000, 4000, 60_000} {
		d, now := newDeadlines(), at(2000)
		d.add(aLease(1, ttl), at(0))
		before := d.remaining(1, now)
		d.spare(now)
		if after := d.remaining(1, now); after < before {
			t.Errorf("a stall of the leader has shortened a lease from %v to %v", before, after)
		} else if after > aLease(1, ttl).TTL {
			t.Errorf("a stall of the leader has given %v to a lease of %d ms", after, ttl)
		}
	}
}
