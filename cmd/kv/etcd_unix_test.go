//go:build unix

package main

import (
	"context"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kv/client"
	"kv/node/etcd/etcdtest"
	"kv/repl/ptytest"
)

func TestPromptOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	on(t, address, "put color red").expect(t, 0)
	index := func() uint64 {
		s, err := dialEtcd(t, []string{address}).Status(t.Context(), "")
		must(t, err)
		return s.CommitIndex
	}
	env := []string{"HOME=" + t.TempDir(), "VISUAL=sed -i s/red/blue/"}
	x := ptytest.Start(t, kvCommand(t, env, "repl", address, "-timeout", "1m"), 100)
	x.Wait(`etcd@127.0.0.1:\d+ n1\[leader\] t\d+ 1/1>`)
	// A new cluster adds entries by itself.
	waitFor(t, "health and the prompt to add nothing to the log", func() (bool, any) {
		before := index()
		x.Press("leader\r") // which updates the prompt
		r := on(t, address, "health")
		return r.code == 0 && index() == before, r
	})
	x.Press("edit color; get color\r")
	x.Wait(`blue\s+revision 3`)
	x.Press("compare -since 1h\r")
	x.Wait(`-red\s+\+blue`)
}

func TestPasswordsOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	on(t, address, "put app/a 1; put secret 2").expect(t, 0)
	ctx, auth := t.Context(), pb.NewAuthClient(etcdAPI(t, address))
	for _, name := range []string{"root", "app"} {
		user := &pb.AuthUserAddRequest{Name: name, Password: "pass:" + name, Options: new(authpb.UserAddOptions)}
		must(t, errOf(auth.UserAdd(ctx, user)))
		must(t, errOf(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name})))
		must(t, errOf(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name})))
	}
	grant := &authpb.Permission{Key: []byte("app/"), RangeEnd: []byte("app0")}
	must(t, errOf(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: grant})))
	must(t, errOf(auth.AuthEnable(ctx, new(pb.AuthEnableRequest))))

	on(t, address, "put a 1").expect(t, 1, "-user NAME:PASSWORD")
	on(t, address, "get app/a", "--user", "app:wrong").expect(t, 1, "refuses the user or the password")
	on(t, address, "list app/; history app/a; watch app/ -from-rev 1 -count 1; members", "--user", "app:pass:app").
		expect(t, 0, "app/a\t1\n", "put\t2\tapp/a")
	on(t, address, "tree; find -value 1", "--user", "app:pass:app").
		expect(t, 0, "app/\t1\napp/a\t1\n", "only what you may read: app/")
	on(t, address, "put app/a 2", "--user=app", "--password=pass:app").
		expect(t, 1, "permission denied", "Nothing was changed")
	root := []string{"ETCDCTL_USER=root", "ETCDCTL_PASSWORD=pass:root"}
	kv(t, root, "get", "secret", "--endpoints", "http://"+address, "-timeout", "1m").expect(t, 0, "2\n")
	newAccount(t).withKV(t).
		prints(t, "2", "lock l -user root:pass:root -timeout 1m -addr "+address+" -run", "kv get secret -timeout 1m")

	x := ptytest.Start(t, kvCommand(t, nil, "get", "secret", "-addr", address, "-user", "root", "-timeout", "1m"), 100)
	x.Wait(`Password:`)
	x.Press("pass:root\r")
	if code := x.Exit(); code != 0 {
		t.Errorf("with a typed password, the exit code is %d:\n%s", code, x.Screen())
	}

	// A token that etcd no longer knows is replaced, also for a write and a watch.
	var logins atomic.Int64
	c := dialEtcd(t, []string{address}, client.WithEtcd("root", "pass:root"),
		client.WithDialOptions(grpc.WithChainUnaryInterceptor(func(
			ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
			next grpc.UnaryInvoker, opts ...grpc.CallOption,
		) error {
			err := next(ctx, method, req, reply, conn, opts...)
			if login, ok := reply.(*pb.AuthenticateResponse); ok && logins.Add(1) == 1 {
				login.Token = "expired.1"
			}
			return err
		})))
	if _, err := c.Put(ctx, "a", nil); err != nil || logins.Load() != 2 {
		t.Errorf("put with an expired token: %v after %d logins", err, logins.Load())
	}
}
