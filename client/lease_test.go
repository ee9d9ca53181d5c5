package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/node/testsched"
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
