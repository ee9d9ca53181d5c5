package main

import (
	"regexp"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/client/etcdtest"
)

// A user who may only write the keys of a lease can revoke it, but cannot learn their number.
func TestRevokeWithoutReadingOnEtcd(t *testing.T) {
	t.Parallel()
	address, ctx := etcdtest.Start(t, 1, nil).Addresses[0], t.Context()
	on(t, address, "lease grant 1h -id 7; put app/a 1 -lease 7").expect(t, 0)
	auth := pb.NewAuthClient(etcdAPI(t, address))
	for _, name := range []string{"root", "app"} {
		user := &pb.AuthUserAddRequest{Name: name, Password: "pass", Options: new(authpb.UserAddOptions)}
		must(t, errOf(auth.UserAdd(ctx, user)))
		must(t, errOf(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name})))
		must(t, errOf(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name})))
	}
	grant := &authpb.Permission{PermType: authpb.Permission_WRITE, Key: []byte("app/"), RangeEnd: []byte("app0")}
	must(t, errOf(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: grant})))
	must(t, errOf(auth.AuthEnable(ctx, new(pb.AuthEnableRequest))))

	revoked := on(t, address, "lease revoke 7 -o json", "--user", "app:pass")
	revoked.expect(t, 0, `"revision":3`)
	if strings.Contains(revoked.out, `"deleted":0`) {
		t.Errorf("the answer says that no key was deleted: %s", revoked.out)
	}
	on(t, address, "expect list -count == 0", "--user", "root:pass").expect(t, 0)
}

// etcd 3.7 leaves the leases out of a read without values.
func TestKeysOnlyDeniesNoLeaseOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	on(t, address, "put a 1 -ttl 1h").expect(t, 0)
	for _, line := range []string{"list -keys-only -o json", "find a -o json", "txn 'list a -keys-only' -o json"} {
		listed := on(t, address, line)
		listed.expect(t, 0, `"key":"a"`)
		if strings.Contains(listed.out, `"lease":null`) {
			t.Errorf("%s: %s", line, listed.out)
		}
	}
	// An older etcd tells the leases, so the empty cell of b says truly that it has none.
	on(t, address, "put b 1").expect(t, 0)
	listed := on(t, address, "list -keys-only -o csv")
	if !regexp.MustCompile(`,1,unknown,\d+,,\nb.*,1,unknown,|,1,\d+,\d+,,\nb.*,1,,`).MatchString(listed.out) {
		t.Errorf("the leases, which follow the versions, are neither right nor unknown: %s", listed.out)
	}
}
