package client_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestLeases(t *testing.T) {
	t.Parallel()
	c := newClient(t, exampleAddresses())
	ctx := within(t, time.Minute)
	lease, err := c.Grant(ctx, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"leased/x", "leased/y"} {
		if _, err := c.Put(ctx, key, nil, client.WithLease(lease.ID)); err != nil {
			t.Fatal(err)
		}
	}
	if k, err := c.KeepAlive(ctx, lease.ID); err != nil || k.TTL != time.Minute {
		t.Errorf("%+v, %v", k, err)
	}
	all, err := c.Leases(ctx)
	i := slices.IndexFunc(all, func(l client.Lease) bool { return l.ID == lease.ID })
	if err != nil || i < 0 || all[i].KeyCount != 2 || all[i].Keys != nil {
		t.Errorf("%+v, %v", all, err)
	}
	one, err := c.LeaseInfo(ctx, lease.ID)
	if err != nil || fmt.Sprint(one.Keys) != "[leased/x leased/y]" || one.TTL != time.Minute || one.Remaining <= 0 || one.Remaining > time.Minute {
		t.Errorf("%+v, %v", one, err)
	}
	if r, err := c.Revoke(ctx, lease.ID); err != nil || r.Deleted != 2 {
		t.Errorf("%+v, %v", r, err)
	}
	for name, err := range map[string]error{
		"keep alive": errorOf(c.KeepAlive(ctx, lease.ID)),
		"revoke":     errorOf(c.Revoke(ctx, lease.ID)),
		"info":       errorOf(c.LeaseInfo(ctx, lease.ID)),
		"info of 0":  errorOf(c.LeaseInfo(ctx, 0)),
	} {
		if !errors.Is(err, client.ErrLeaseNotFound) || client.OutcomeOf(err) != client.NotDone {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := c.Grant(ctx, -time.Second); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("%v", err)
	}
}

func TestLeaseRetries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		lost, m := newMember(t, "n1"), newMember(t, "n2")
		grants := make(chan *kvv1.GrantLeaseRequest, 2)
		for _, m := range []*member{lost, m} {
			m.script(func(m *member) {
				m.hook = func(_ context.Context, req any, handle func() (any, error)) (any, error) {
					var resp any = &kvv1.KeepAliveLeaseResponse{Header: m.header()}
					switch r := req.(type) {
					case *kvv1.GrantLeaseRequest:
						grants <- r
						resp = &kvv1.GrantLeaseResponse{Header: m.header(), Lease: 1}
					case *kvv1.KeepAliveLeaseRequest:
					default:
						return handle()
					}
					if m == lost {
						return nil, kverr.ErrLostLeadership
					}
					return resp, nil
				}
			})
		}
		addresses := []string{lost.address, m.address}
		if g, err := newClient(t, addresses).Grant(within(t, 10*time.Second), time.Minute); err != nil || g.ID != 1 {
			t.Errorf("%+v, %v", g, err)
		}
		if a, b := <-grants, <-grants; a.RequestId.GetSequence() == 0 || !proto.Equal(a, b) {
			t.Errorf("the second attempt differs: %v, %v", a, b)
		}
		if k, err := newClient(t, addresses).KeepAlive(within(t, 10*time.Second), 1); err != nil || k.Member != "n2" {
			t.Errorf("%+v, %v", k, err)
		}
	})
}

// The member has the leases 1 to 3, each with the keys a to c, and sends one lease or one key in each page.
func TestLeasesAndTheirKeysComeInPages(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	m.script(func(m *member) {
		m.hook = func(_ context.Context, req any, handle func() (any, error)) (any, error) {
			r, lists := req.(*kvv1.ListLeasesRequest)
			if !lists {
				return handle()
			}
			lease, more := &kvv1.LeaseStatus{Lease: r.After + 1}, r.After < 2
			if r.Lease != 0 {
				key := map[string]string{"": "a", "a": "b", "b": "c"}[string(r.AfterKey)]
				lease, more = &kvv1.LeaseStatus{Lease: r.Lease, Keys: [][]byte{[]byte(key)}}, key != "c"
			}
			return &kvv1.ListLeasesResponse{Header: m.header(), Leases: []*kvv1.LeaseStatus{lease}, More: more}, nil
		}
	})
	c, ctx := newClient(t, []string{m.address}), within(t, time.Minute)
	if all, err := c.Leases(ctx); err != nil || len(all) != 3 || all[2].ID != 3 {
		t.Errorf("the leases are %+v: %v", all, err)
	}
	if one, err := c.LeaseInfo(ctx, 2); err != nil || fmt.Sprint(one.Keys) != "[a b c]" {
		t.Errorf("the keys are %v: %v", one.Keys, err)
	}
}

// A time that is too long for a time.Duration must not pass for a lease that has ended.
func TestHugeTimeToLiveDoesNotOverflow(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	last(m, &kvv1.KeepAliveLeaseResponse{Header: m.header(), TtlMs: math.MaxUint64})
	k, err := newClient(t, []string{m.address}).KeepAlive(within(t, time.Minute), 1)
	if err != nil || k.TTL < 285*365*24*time.Hour {
		t.Errorf("the time to live is %v: %v", k.TTL, err)
	}
}
