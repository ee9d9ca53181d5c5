package lease

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	"kv/node/fsm/fsmtest"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Leases that are renewed together share one quorum round and one log entry, and each has its own result.
func TestRenewSeveral(t *testing.T) {
	t.Parallel()
	for name, writeError := range map[string]error{"the log works": nil, "the log fails": kverr.ErrLostLeadership} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := fsmtest.New(t)
			cluster := &kvv1.SetClusterCommand{Id: "id", Version: kvv1.Version3}
			m.Try(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: cluster}})
			l, now := newLessor(m), time.Now()
			l.cfg.Now = func() time.Time { return now }
			l.setDeadlines(l.newTerm())
			expired, renewed := m.Grant(time.Second), m.Grant(time.Minute)
			first, second := m.Grant(time.Hour), m.Grant(2*time.Hour) // a grant is a checkpoint
			const unknown = 1000
			l.addNew(l.deadlines)
			if _, errs := l.Renew(t.Context(), []uint64{renewed}); errs[0] != nil {
				t.Fatal(errs[0])
			}
			now = now.Add(5 * time.Second)
			l.deadlines.expire(now, 10)

			rounds, entries, write := 0, 0, l.cfg.WriteOwn
			l.cfg.Confirm = func(context.Context) error { rounds++; return nil }
			l.cfg.WriteOwn = func(ctx context.Context, c *kvv1.Command) error {
				if entries++; writeError != nil {
					return writeError
				}
				return write(ctx, c)
			}
			want := []struct {
				lease uint64
				ttl   time.Duration
				err   error
			}{
				{first, time.Hour, writeError},
				{expired, 0, kverr.ErrLeaseNotFound},
				{renewed, time.Minute, nil},
				{unknown, 0, kverr.ErrLeaseNotFound},
				{second, 2 * time.Hour, writeError},
				{first, time.Hour, writeError},
			}
			var leases []uint64
			for _, w := range want {
				leases = append(leases, w.lease)
			}
			responses, errs := l.Renew(t.Context(), leases)
			if rounds != 1 || entries != 1 {
				t.Errorf("%d quorum rounds and %d log entries, want one of each", rounds, entries)
			}
			for i, w := range want {
				if !errors.Is(errs[i], w.err) {
					t.Errorf("renewal %d: %v, want %v", i, errs[i], w.err)
				}
				if w.err != nil {
					continue
				}
				lease, _ := m.Lease(w.lease)
				left := l.deadlines.remaining(lease.Grant, now)
				if responses[i].GetTtlMs() != uint64(w.ttl.Milliseconds()) || left != w.ttl || lease.Checkpoint != 0 {
					t.Errorf("renewal %d: %v, with %v left and checkpoint %d", i, responses[i], left, lease.Checkpoint)
				}
			}
		})
	}
}

func TestRenewSeveralWithoutMajority(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	l.setDeadlines(l.newTerm())
	l.cfg.Confirm = func(context.Context) error { return kverr.ErrNoQuorum }
	_, errs := l.Renew(t.Context(), []uint64{m.Grant(time.Hour), 1000})
	for i, err := range errs { // a deposed leader may not know the second lease
		if !errors.Is(err, kverr.ErrNoQuorum) {
			t.Errorf("renewal %d: %v", i, err)
		}
	}
}

// Each of these happens after the leader has moved the deadline, while it waits for a majority.
func TestRenewalIsNotConfirmedIfItNoLongerCounts(t *testing.T) {
	t.Parallel()
	for event, happen := range map[string]func(*Lessor, *fsmtest.Machine){
		"the lease was revoked": func(_ *Lessor, m *fsmtest.Machine) { m.Revoke(7) },
		"its ID was granted again": func(_ *Lessor, m *fsmtest.Machine) {
			m.Revoke(7)
			grantID(m, 7, 1000)
		},
		"the lease has expired": func(l *Lessor, _ *fsmtest.Machine) {
			l.deadlines.expire(time.Now().Add(time.Hour), 1)
		},
		"a new term has begun": func(_ *Lessor, m *fsmtest.Machine) {
			put := &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte("k")}}
			data, err := fsm.AppendCommand(nil, &kvv1.Command{Op: put})
			if err != nil {
				t.Fatal(err)
			}
			index, term := m.Applied()
			m.Apply(&raft.Log{Index: index + 1, Term: term + 1, Data: data})
		},
	} {
		m := fsmtest.New(t)
		grantID(m, 7, 1000)
		l := newLessor(m)
		l.setDeadlines(l.newTerm())
		l.cfg.Confirm = func(context.Context) error {
			happen(l, m)
			return nil
		}
		if _, errs := l.Renew(t.Context(), []uint64{7}); errs[0] == nil {
			t.Errorf("a renewal is confirmed although %s", event)
		}
	}
}

// A renewal waits at n1 while n2 leads and confirms a later one. Then n1 leads again, and has no deadline for the
// lease yet. The old renewal must not give the lease an earlier deadline than n2 has promised.
func TestDelayedRenewalShortensNoLease(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	l := newLessor(m)
	grantID(m, 7, 60_000)
	l.setDeadlines(l.newTerm())
	arrived, elected := at(0), at(50_000)
	now := arrived
	l.cfg.Now = func() time.Time {
		defer func() { now = elected }()
		return now
	}
	if _, errs := l.Renew(t.Context(), []uint64{7}); errs[0] != nil {
		t.Fatal(errs[0])
	}
	lease, _ := m.Lease(7)
	if left := l.deadlines.remaining(lease.Grant, elected); left != lease.TTL {
		t.Errorf("a new leader gives %v to a lease of %v without a checkpoint", left, lease.TTL)
	}
}
