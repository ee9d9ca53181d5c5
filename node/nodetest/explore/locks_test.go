package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/concurrency"
	"kv/internal/dial"
	"kv/node/nodetest/testcluster"
)

// Lockers are programs that use package client. Each takes one lock a few times, writes under Held, and unlocks. Their
// contexts often end in the middle of a call. Their sessions stay open afterwards, so a key that a call has left behind
// blocks the lock for good.

const (
	lockName, guardedKey = changingPrefix + "lock", changingPrefix + "guarded"
	// lockRounds is how often a locker asks for the lock.
	lockRounds = 4
	// A session with shortTTL is often lost during a fault, and one with longTTL seldom.
	shortTTL, longTTL = outage / 2, 5 * outage
)

// guardedWrite is a write under Held that has succeeded.
type guardedWrite struct{ revision, token uint64 }

// lockers are the lockers of a run.
type lockers struct {
	busy    atomic.Int64     // how many have not finished their rounds
	clients []*client.Client // guarded by run.mu
	era     int              // in which they have started; guarded by run.mu
	stopped bool             // guarded by run.mu
}

// startLockers starts three lockers, which end by themselves.
func (r *run) startLockers() {
	r.mu.Lock()
	r.lockers.era = r.era
	r.mu.Unlock()
	for i, ttl := range []time.Duration{shortTTL, longTTL, longTTL} {
		r.lockers.busy.Add(1)
		r.tasks.Go(func() {
			defer r.lockers.busy.Add(-1)
			l := &locker{run: r, name: fmt.Sprint("locker ", i+1), ttl: ttl}
			for range lockRounds {
				l.round()
				r.sleepUpTo(outage / lockRounds)
			}
		})
	}
}

// stopLockers closes the clients of the lockers, which ends their sessions.
func (r *run) stopLockers() {
	r.mu.Lock()
	clients := r.lockers.clients
	r.lockers.clients, r.lockers.stopped = nil, true
	r.mu.Unlock()
	for _, c := range clients {
		c.Close()
	}
}

// newClient returns a client of all machines with the rights of a node's admin, or nil if that node does not run.
func (r *run) newClient(name string) *client.Client {
	n := r.node(name)
	if n == nil {
		return nil
	}
	config, err := testcluster.ClientTLS(n.CredentialsFile())
	if err != nil {
		return nil
	}
	network := struct {
		grpc.EmptyDialOption
		dial.Network
	}{Network: operatorLink{r.network.Host(operatorIP), r}}
	r.mu.Lock()
	defer r.mu.Unlock()
	return must(client.Dial(r.clientAddresses(nil), client.WithDialOptions(network), client.WithTLS(config)))
}

// locker is one of the lockers.
type locker struct {
	*run
	name    string
	ttl     time.Duration
	client  *client.Client
	session *concurrency.Session // nil before the first one
}

// connect gives the locker a session, with a new client, unless it has one that lives. It reports whether it has one.
func (l *locker) connect() bool {
	if l.session != nil && l.session.Err() == nil {
		return true
	}
	c := l.newClient(cmp.Or(l.leader(), l.anyNode()))
	if c == nil {
		return false
	}
	l.mu.Lock()
	stopped := l.lockers.stopped
	l.lockers.clients = append(l.lockers.clients, c)
	l.mu.Unlock()
	if stopped {
		c.Close()
	}
	var err error
	l.client = c
	l.session, err = concurrency.NewSession(l.ctx, c, l.ttl)
	return err == nil
}

// impatience returns a context that ends within a fault's outage, and often within a single write. It is either
// canceled or has a deadline.
func (l *locker) impatience() (context.Context, context.CancelFunc) {
	longest := []time.Duration{10 * time.Millisecond, 100 * time.Millisecond, outage}[l.intN(3)]
	after := time.Duration(l.intN(int(longest.Microseconds()))) * time.Microsecond
	if l.intN(2) == 0 {
		return context.WithTimeout(l.ctx, after)
	}
	ctx, cancel := context.WithCancel(l.ctx)
	time.AfterFunc(after, cancel)
	return ctx, cancel
}

// round is `Lock(ctx); defer Unlock(ctx)`, with some writes in between.
func (l *locker) round() {
	if !l.connect() {
		return
	}
	ctx, cancel := l.impatience()
	defer cancel()
	m := concurrency.NewMutex(l.session, lockName)
	err := m.Lock(ctx)
	l.story.tell("%s: lock: %v, token %d", l.name, outcome(err), m.Token())
	if err != nil {
		return
	}
	c, held := l.client, m.Held()
	l.writeGuarded(ctx, c, held)
	l.sleepUpTo(outage / 10)
	l.writeGuarded(ctx, c, held)
	l.tasks.Go(func() { // as a program does that was paused
		l.sleepUpTo(outage / 4)
		l.writeGuarded(l.ctx, c, held)
	})
	for {
		err := m.Unlock(ctx)
		l.story.tell("%s: unlock: %v", l.name, outcome(err))
		if m.Token() == 0 || ctx.Err() != nil {
			return
		}
		time.Sleep(100 * time.Millisecond) // the error has told the program that it still holds the lock
	}
}

// writeGuarded writes if a lock is still held, and records the token with which it has succeeded.
func (r *run) writeGuarded(ctx context.Context, c *client.Client, held client.Compare) {
	value, began := fmt.Sprint(held.Number), time.Now()
	done, err := c.Txn(ctx, client.Txn{
		If: []client.Compare{held}, Then: []client.Op{client.OpPut(guardedKey, []byte(value))},
	})
	r.witness.wrote(guardedKey, began, err == nil)
	if err != nil || !done.Succeeded {
		return
	}
	r.story.tell("client: the write with token %d is acknowledged at revision %d", held.Number, done.Revision)
	r.record(done.ClusterID, func(l *ledger) {
		l.add(change{revision: done.Revision, key: guardedKey, value: value})
		l.guarded = append(l.guarded, guardedWrite{done.Revision, held.Number})
	})
}

// checkTokens checks that the tokens of the writes under Held never fall. r.mu is held.
func (r *run) checkTokens(l *ledger) {
	slices.SortFunc(l.guarded, func(a, b guardedWrite) int { return cmp.Compare(a.revision, b.revision) })
	for i := 1; i < len(l.guarded); i++ {
		if before, after := l.guarded[i-1], l.guarded[i]; after.token < before.token {
			r.violated(tokensGoBack, "%+v follows %+v", after, before)
		}
	}
}

// checkLockIsFree waits for the lockers to finish, and checks that another program then gets the lock. The cluster must
// have settled.
func (r *run) checkLockIsFree() {
	finished := r.await(4*patience, func() bool { return r.lockers.busy.Load() == 0 })
	if !r.expect(finished, lockIsStuck, "a locker hangs") {
		return
	}
	r.mu.Lock()
	wentBack := r.era != r.lockers.era || r.hasOldDisk || r.forked
	r.mu.Unlock()
	if wentBack { // the cluster may have a key again that its locker has deleted, until the lease ends
		r.stopLockers()
	}
	var err error
	gotIt := r.await(2*patience, func() bool {
		err = r.tryLock()
		if err != nil {
			time.Sleep(time.Second)
		}
		return err == nil
	})
	r.expect(gotIt, lockIsStuck, "%v", err)
	r.stopLockers()
}

// tryLock takes the lock with a new client, and releases it.
func (r *run) tryLock() error {
	c := r.newClient(r.leader())
	if c == nil {
		return errors.New("there is no leader")
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(r.ctx, patience)
	defer cancel()
	s, err := concurrency.NewSession(ctx, c, longTTL)
	if err != nil {
		return err
	}
	defer s.Close(ctx)
	return concurrency.NewMutex(s, lockName).Lock(ctx)
}
