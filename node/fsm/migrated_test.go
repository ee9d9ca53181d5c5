package fsm

import (
	"fmt"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

// Whoever revokes a lease deletes all of its keys. This one has the keys a/1, a0 and c/1.
func TestMigratedLeaseNeedsAGrantForEachOfItsKeys(t *testing.T) {
	t.Parallel()
	for grants, want := range map[string]struct{ shares, shows bool }{
		``:                              {},
		`write: ["a"]`:                  {},
		`write: ["c/"]`:                 {},
		`write: ["a/", "c/"]`:           {},
		`write: ["c/", "a"]`:            {shares: true},
		`write: [""] read: [""]`:        {shares: true, shows: true},
		`write: ["a"] read: ["a", "c"]`: {shows: true},
	} {
		text := fmt.Sprintf(`head {revision: 2} users {name: "u" id: 1 grants {%s}}
			leases {lease: 3 ttl_ms: 1000 owner: %d} leases {lease: 4 ttl_ms: 1000 owner: 2}`,
			grants, uint64(migratedOwner))
		for _, key := range []string{"a/1", "a0", "c/1"} {
			text += fmt.Sprintf(" kvs {key: %q create_revision: 2 mod_revision: 2 version: 1 lease: 3}", key)
		}
		m, err := fromPart(backupOf(t, text))
		if err != nil {
			t.Fatal(err)
		}
		raise := setCluster("id", "name")
		raise.GetSetCluster().Version = kvv1.Version4
		do(t, m, must(raise))

		migrated, _ := m.Lease(3)
		if shares, shows := m.Shares(migrated, 1), m.Shows(migrated, 1); shares != want.shares || shows != want.shows {
			t.Errorf("with the grants {%s}, a user may use the lease: %t, and see its keys: %t", grants, shares, shows)
		}
		if m.Shares(migrated, 9) {
			t.Error("a removed user may use the lease")
		}
		if owned, _ := m.Lease(4); m.Shares(owned, 1) {
			t.Errorf("with the grants {%s}, a user may use the lease of another user", grants)
		}
		if r := do(t, m, must(by(1, revokeCommand(3)))); (r.Err == nil) != want.shares {
			t.Errorf("with the grants {%s}, revoking the lease returns %v", grants, r.Err)
		}
	}
}
