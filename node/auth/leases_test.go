//go:build slow

package auth_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/auth"
	"kv/node/fsm/fsmtest"
	"kv/node/lease"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func runLessor(t *testing.T, m *fsmtest.Machine) *lease.Lessor {
	lessor := lease.New(lease.Config{
		Machine:  m.Machine,
		WriteOwn: func(context.Context, *kvv1.Command) error { return nil },
		Confirm:  func(context.Context) error { return nil },
		Header:   func(uint64) *kvv1.Header { return nil },
		Now:      time.Now,
	})
	go lessor.Run(t.Context())
	synctest.Wait()
	return lessor
}

// The store says that alice may read all keys of a migrated lease. But the lease may have changed since a page of its
// keys was read, so each key of the page is checked, too. Here the two checks disagree because the grants differ.
func TestSharedLeaseShowsOnlyKeysThatTheCallerMayRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const id = 7
		m, alice := fsmtest.New(t), &kvv1.User{Name: "alice", Id: 1, Grants: readWrite("app/")}
		cluster := &kvv1.SetClusterCommand{Id: "c", Version: kvv1.Version4}
		grant := &kvv1.GrantLeaseRequest{Lease: id, TtlMs: 60_000, Migrated: true}
		m.Do(&kvv1.Command{Op: &kvv1.Command_SetCluster{SetCluster: cluster}})
		m.Do(&kvv1.Command{Op: &kvv1.Command_AddUser{AddUser: alice}})
		m.Do(&kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: grant}})
		m.Do(&kvv1.Command{Op: &kvv1.Command_Put{Put: &kvv1.PutRequest{Key: []byte("app/k"), Lease: id}}})
		lessor := runLessor(t, m)
		for prefix, want := range map[string]error{"app/": nil, "other/": kverr.ErrPermissionDenied} {
			caller := auth.CallerFor(&kvv1.User{Id: alice.Id, Grants: readWrite(prefix)})
			_, err := lessor.ListLeases(caller.Context(t.Context()), &kvv1.ListLeasesRequest{Lease: id})
			if !errors.Is(err, want) {
				t.Errorf("a caller who may read %s lists the key app/k: got error %v, want %v", prefix, err, want)
			}
		}

		// An empty page would tell a user who may only write where the keys end.
		bob := &kvv1.User{Name: "bob", Id: 2, Grants: &kvv1.Grants{Write: alice.Grants.Write}}
		m.Do(&kvv1.Command{Op: &kvv1.Command_AddUser{AddUser: bob}})
		last := &kvv1.ListLeasesRequest{Lease: id, AfterKey: []byte("app/l")}
		_, err := lessor.ListLeases(auth.CallerFor(bob).Context(t.Context()), last)
		if !errors.Is(err, kverr.ErrPermissionDenied) {
			t.Errorf("a caller who may not read lists the keys after the last one: got error %v", err)
		}
	})
}

// alice has more leases than fit into a page, and those of bob are between them.
func TestUserListsAllOwnLeasesAndNoOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := fsmtest.New(t)
		alice, bob := &kvv1.User{Name: "alice", Id: 1}, &kvv1.User{Name: "bob", Id: 2}
		for _, user := range []*kvv1.User{alice, bob} {
			m.Do(&kvv1.Command{Op: &kvv1.Command_AddUser{AddUser: user}})
		}
		var want, got []uint64
		for id := uint64(1); len(want) <= 1000; id++ {
			owner := bob
			if id%10 != 0 {
				owner, want = alice, append(want, id)
			}
			grant := &kvv1.GrantLeaseRequest{Lease: id, TtlMs: hourMs}
			m.Do(&kvv1.Command{Op: &kvv1.Command_GrantLease{GrantLease: grant}, User: owner.Id})
		}
		lessor, ctx := runLessor(t, m), auth.CallerFor(alice).Context(t.Context())
		for req, more := new(kvv1.ListLeasesRequest), true; more; {
			page := must(lessor.ListLeases(ctx, req))
			for _, l := range page.GetLeases() {
				got, req.After = append(got, l.GetLease()), l.GetLease()
			}
			more = page.GetMore()
		}
		if !slices.Equal(got, want) {
			t.Errorf("alice has %d leases, but her list has %d, or other ones", len(want), len(got))
		}
	})
}

// Each user who may write could use a migrated lease, so only an admin may create one.
func TestWhoMayGrantALease(t *testing.T) {
	for _, tc := range []struct {
		grants   *kvv1.Grants
		migrated bool
		want     error
	}{
		{&kvv1.Grants{Read: [][]byte{[]byte("app/")}}, false, kverr.ErrPermissionDenied},
		{&kvv1.Grants{Write: [][]byte{[]byte("app/")}}, false, nil},
		{readWrite(""), true, kverr.ErrPermissionDenied},
		{&kvv1.Grants{Admin: true}, true, nil},
	} {
		caller := auth.CallerFor(&kvv1.User{Grants: tc.grants})
		if err := caller.Authorize(&kvv1.GrantLeaseRequest{Migrated: tc.migrated}); !errors.Is(err, tc.want) {
			t.Errorf("grants {%v}, migrated %t: got error %v, want %v", tc.grants, tc.migrated, err, tc.want)
		}
	}
}
