package lease

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
)

// cluster has members that share a state machine, and take turns as the leader.
type cluster struct {
	t       *testing.T
	machine *fsmtest.Machine
	members [3]*Lessor
	leader  *Lessor
	depose  func()
	delay   func(*kvv1.Command) // is called before each write; may be nil

	mu          sync.Mutex // guards the log
	index, term uint64
	checkpoints int // entries with checkpoints
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, machine: fsmtest.New(t), depose: func() {}}
	for i := range c.members {
		c.members[i] = newLessor(c.machine)
		c.members[i].cfg.WriteOwn = func(_ context.Context, command *kvv1.Command) error { return c.write(command).Err }
	}
	c.elect(0)
	t.Cleanup(func() { c.depose() })
	return c
}

func (c *cluster) write(command *kvv1.Command) fsm.Result {
	if c.delay != nil {
		c.delay(command)
	}
	data, err := fsm.AppendCommand(nil, command)
	if err != nil {
		c.t.Error(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index++; command.GetCheckpointLeases() != nil {
		c.checkpoints++
	}
	result := c.machine.Apply(&raft.Log{Index: c.index, Term: c.term, Data: data}).([]fsm.Result)[0]
	for _, m := range c.members {
		m.Notify()
	}
	return result
}

// elect gives the cluster the next leader, after some time without one.
func (c *cluster) elect(outage time.Duration) {
	c.depose()
	time.Sleep(outage)
	c.term++
	c.write(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: &kvv1.SetClusterCommand{Id: "id", Version: kvv1.Version3}}})
	ctx, cancel := context.WithCancel(context.Background())
	c.leader, c.depose = c.members[c.term%3], func() { cancel(); synctest.Wait() }
	go c.leader.Run(ctx)
	synctest.Wait()
}

func (c *cluster) grant(ttl time.Duration) uint64 {
	grant := &kvv1.GrantLeaseRequest{TtlMs: uint64(ttl.Milliseconds())}
	return c.write(&kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: grant}}).Response.(*kvv1.GrantLeaseResponse).GetLease()
}

func (c *cluster) renew(id uint64) error {
	_, err := c.leader.KeepAliveLease(context.Background(), &kvv1.KeepAliveLeaseRequest{Lease: id})
	return err
}

func (c *cluster) exists(id uint64) bool {
	synctest.Wait()
	_, ok := c.machine.Lease(id)
	return ok
}

func TestLeaseExpiresHoweverOftenTheLeaderChanges(t *testing.T) {
	t.Parallel()
	const ttl = 12 * time.Second
	for _, every := range []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 7 * time.Second, 11 * time.Second} {
		for _, renewed := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t)
				id, began, latest := c.grant(ttl), time.Now(), ttl+grace+time.Second
				if renewed {
					if err := c.renew(id); err != nil {
						t.Fatal(err)
					}
					latest += min(every, idleTime(ttl))
				}
				for step := time.Duration(1); c.exists(id) && time.Since(began) <= latest; step++ {
					if time.Sleep(resolution); step*resolution%every == 0 {
						c.elect(0)
					}
				}
				if lasted := time.Since(began); lasted < ttl || lasted > latest {
					t.Errorf("an election every %v, renewed %t: the lease lasted %v", every, renewed, lasted)
				}
			})
		}
	}
}

// A member that was restarted knows nothing of when it first applied a checkpoint.
func TestLeaseExpiresThoughMembersRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = 10 * time.Minute
		c := newCluster(t)
		id, began := c.grant(ttl), time.Now()
		for c.exists(id) && time.Since(began) < 3*ttl {
			time.Sleep(refreshTime(ttl) - time.Second)
			c.elect(0)
			c.members[(c.term+2)%3].arrivals = arrivals{} // the last leader
			c.members[(c.term+2)%3].Notify()
		}
		if lasted := time.Since(began); lasted < ttl || c.exists(id) {
			t.Errorf("after %v the lease exists: %t", lasted, c.exists(id))
		}
	})
}

func TestLeaseNeverExpiresEarly(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random, c := rand.New(rand.NewPCG(seed, 0)), newCluster(t)
			ttl := time.Duration(1+random.IntN(40)) * time.Second
			id, renewed := c.grant(ttl), time.Now()
			for range 200 {
				time.Sleep(time.Duration(random.Int64N(int64(ttl / 4))))
				switch random.IntN(6) {
				case 0:
					if c.renew(id) == nil {
						renewed = time.Now()
					}
				case 1:
					c.elect(time.Duration(random.Int64N(int64(ttl / 2))))
				}
				if !c.exists(id) {
					if time.Since(renewed) < ttl {
						t.Fatalf("seed %d: a lease of %v ended after %v", seed, ttl, time.Since(renewed))
					}
					id, renewed = c.grant(ttl), time.Now()
				}
			}
		})
	}
}

// A renewal arrives while an older checkpoint is on its way into the log. The next leader must not go by that one.
func TestRenewalOutlastsACheckpointThatIsUnderWay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = time.Minute
		c := newCluster(t)
		underWay := make(chan struct{}, 1)
		c.delay = func(command *kvv1.Command) {
			taken := command.GetCheckpointLeases().GetCheckpoints()
			if len(taken) > 0 && taken[0].GetRemainingMs() > 0 {
				underWay <- struct{}{}
				time.Sleep(100 * time.Millisecond)
			}
		}
		id := c.grant(ttl)
		<-underWay
		c.delay = nil
		renewed := time.Now()
		if err := c.renew(id); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.elect(0)
		time.Sleep(time.Until(renewed.Add(ttl - time.Millisecond)))
		if !c.exists(id) {
			t.Error("a lease has ended less than its TTL after a confirmed renewal")
		}
	})
}

func TestOwnerHasTimeAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		id := c.grant(10 * time.Second)
		c.elect(time.Minute)
		time.Sleep(grace - resolution)
		if err := c.renew(id); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			time.Sleep(10 * time.Second / 3)
			if err := c.renew(id); err != nil {
				t.Fatal(err)
			}
		}
		if c.checkpoints != 2 { // the new leader replaces the old checkpoint, and the first renewal removes it
			t.Errorf("punctual renewals caused %d log entries", c.checkpoints)
		}
	})
}

func TestArrivalsAreNeverEarly(t *testing.T) {
	t.Parallel()
	const entries, step = 20 * maxSamples, 70
	var a arrivals
	for i := range entries {
		a.note(uint64(i+1), 1, at(i*step))
	}
	now := at(entries * step)
	for i := range entries {
		applied := at(i * step)
		if late := a.of(uint64(i+1), now).Sub(applied); late < 0 || late > resolution+now.Sub(applied)/20 {
			t.Fatalf("entry %d of %d is dated %v late", i+1, entries, late)
		}
	}
	if got := a.of(entries+1, now); !got.Equal(now) {
		t.Errorf("an entry that is applied but not noted yet is dated %v early", now.Sub(got))
	}
	if len(a.samples) > maxSamples {
		t.Errorf("%d samples", len(a.samples))
	}
}

// A lease gets a checkpoint when it was not renewed for half of its TTL, or for 10 s if that is less.
func TestCheckpointFollowsTheLastRenewal(t *testing.T) {
	t.Parallel()
	for ttl, idle := range map[time.Duration]time.Duration{8 * time.Second: 4 * time.Second, time.Hour: maxIdle} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			id := c.grant(ttl)
			for range 2 { // the first renewal removes the checkpoint of the grant, and the second finds none
				time.Sleep(time.Second)
				if err := c.renew(id); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(idle + 2*maxPause)
			if lease, _ := c.machine.Lease(id); lease.Checkpoint == 0 {
				t.Errorf("a lease of %v has no checkpoint %v after its last renewal", ttl, idle)
			}
		})
	}
}

func TestCheckpointShortensNoLease(t *testing.T) {
	t.Parallel()
	d, now := newDeadlines(), at(0).Add(time.Microsecond)
	d.add(aLease(1, 1000), at(0))
	logged := time.Duration(d.takeCheckpoints(now, 1)[0].GetRemainingMs()) * time.Millisecond
	if left := d.remaining(1, now); logged < left {
		t.Errorf("a lease has %v left, but its checkpoint says %v", left, logged)
	}
}

// Members of earlier releases could not apply a checkpoint.
func TestNoCheckpointsBelowVersion3(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	l.cfg.WriteOwn = func(_ context.Context, c *kvv1.Command) error {
		t.Errorf("the leader of a cluster with version %d has proposed %v", m.Version(), c)
		return nil
	}
	l.setDeadlines(l.newTerm())
	m.Grant(time.Hour)
	l.addNew(l.deadlines)
	l.writeCheckpoints(t.Context())
}
