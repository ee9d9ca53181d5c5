package auth_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kv/node/auth"
	"kv/node/fsm/fsmtest"
	"kv/node/lease"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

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
		lessor := lease.New(lease.Config{
			Machine:  m.Machine,
			WriteOwn: func(context.Context, *kvv1.Command) error { return nil },
			Confirm:  func(context.Context) error { return nil },
			Header:   func(uint64) *kvv1.Header { return nil },
			Now:      time.Now,
		})
		go lessor.Run(t.Context())
		synctest.Wait()
		for prefix, want := range map[string]error{"app/": nil, "other/": kverr.ErrPermissionDenied} {
			caller := auth.CallerFor(&kvv1.User{Id: alice.Id, Grants: readWrite(prefix)})
			_, err := lessor.ListLeases(caller.Context(t.Context()), &kvv1.ListLeasesRequest{Lease: id})
			if !errors.Is(err, want) {
				t.Errorf("a caller who may read %s lists the key app/k: got error %v, want %v", prefix, err, want)
			}
		}
	})
}
