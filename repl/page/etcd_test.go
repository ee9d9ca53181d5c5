//go:build slow

package page_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/client"
	"kv/client/etcdtest"
	"kv/repl"
	"kv/repl/page"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/browse"
)

// shellOn returns a session on an etcd, and runs commands in it.
func shellOn(t *testing.T, etcd *etcdtest.Cluster, user, commands string, options ...client.Option) *script.Session {
	t.Helper()
	c, err := client.Dial(etcd.Addresses, append(options, client.WithEtcd(user, "pass"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	s := repl.New(repl.Config{Client: c, Out: io.Discard, Err: t.Output()})
	t.Cleanup(s.Close)
	if code, _ := s.Run(t.Context(), commands); code != print.ExitOK {
		t.Fatalf("%.80s: exit code %d", commands, code)
	}
	return s
}

// TestPageOnEtcd: it shows what etcd tells, and nothing else.
func TestPageOnEtcd(t *testing.T) {
	etcd := etcdtest.Start(t, 3, nil)
	link, err := page.Open(shellOn(t, etcd, "", "put users/1 old; put users/1 new; put color red; web").Env)
	if err != nil {
		t.Fatal(err)
	}
	w := window{browse.Open(t, link), []string{"n1", "n2", "n3"}}
	leader := w.leader(w.names, 2)
	w.says("All voters follow")
	w.shows("[data-log=n2]", `^committed up to \d+ applied up to \d+revision 4$`)
	w.Wait(`["#led", "#reads", "#latency"].every(part => !document.querySelector(part)?.checkVisibility())`)
	w.look(t, "etcd")
	w.Wait(`!document.querySelector("#tools").textContent.includes("why")`)
	w.enter("put color blue")
	w.Click(button("nav", "Keys"))
	w.shows("#keys ul", "^colorblueusers/…1 key$")
	w.Click(button("#keys", "users/…1 key"))
	w.Click(button("#found ul", "1"))
	w.shows("#versions", `now.*new.*old`)
	w.Click(button("#versions", "Back"))
	w.Wait(`!document.querySelector("#changes").checkVisibility()`)

	w.Click(button("nav", "Cluster"))
	etcd.Kill(int(leader[1] - '1'))
	w.leader(w.others(leader), 1)
	w.says("according to 2 of 3 voters")
	w.shows("[data-log="+leader+"]", "^not known–$")
}

// TestGrantsOnEtcd: a user sees the members, and only the keys that they may read.
func TestGrantsOnEtcd(t *testing.T) {
	etcd := etcdtest.Start(t, 1, nil)
	shellOn(t, etcd, "", "put app/a 1; put secret 2")
	conn, err := grpc.NewClient(etcd.Addresses[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, auth := t.Context(), pb.NewAuthClient(conn)
	for _, name := range []string{"root", "app"} {
		must(auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: "pass", Options: new(authpb.UserAddOptions)}))
		must(auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: name}))
		must(auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	readApp := &authpb.Permission{Key: []byte("app/"), RangeEnd: []byte("app0")}
	must(auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: readApp}))
	must(auth.AuthEnable(ctx, new(pb.AuthEnableRequest)))

	v := visit(t, shellOn(t, etcd, "app", "web"))
	v.watch(func(f frame) bool {
		if len(f.Keys) > 0 {
			t.Fatalf("the page shows %v", f.Keys)
		}
		hidden := strings.Contains(f.Now, "only to the role root") && f.Unlisted // by some releases
		return hidden || all(f) && f.KeyCount == 1
	})
	response := v.ask(ctx, "POST", "browse", `{"command": "tree", "limit": 10}`, nil)
	defer response.Body.Close()
	if tree, _ := io.ReadAll(response.Body); !strings.Contains(string(tree), `"app/"`) || strings.Contains(string(tree), "secret") {
		t.Errorf("the tree is %s", tree)
	}
	if a := v.run("get secret"); !strings.Contains(a.Output, "permission denied") {
		t.Errorf("get secret: %+v", a)
	}
}

// TestLargeStoreOnEtcd: the page reads no keys of it unasked, also while they change.
func TestLargeStoreOnEtcd(t *testing.T) {
	etcd := etcdtest.Start(t, 1, nil)
	writer := shellOn(t, etcd, "", "members").Env.Client
	for i, size := 0, uint64(0); size < 3<<20; i++ { // etcd reports the size late
		if _, err := writer.Put(t.Context(), fmt.Sprint(i), make([]byte, 1<<18)); err != nil {
			t.Fatal(err)
		}
		status, err := writer.Status(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		size = status.LiveBytes
	}
	var ranges atomic.Int64
	count := func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if _, ok := req.(*pb.RangeRequest); ok {
			ranges.Add(1)
		}
		return next(ctx, method, req, reply, conn, opts...)
	}
	v := visit(t, shellOn(t, etcd, "", "web", client.WithDialOptions(grpc.WithChainUnaryInterceptor(count))))
	v.watch(func(f frame) bool {
		if _, err := writer.Put(t.Context(), "k", nil); err != nil {
			t.Fatal(err)
		}
		return all(f) && f.Unlisted && f.Writes > 0
	})
	if n := ranges.Load(); n > 0 {
		t.Errorf("the page has read %d ranges", n)
	}
	if a := v.run("get k"); a.Code != print.ExitOK || ranges.Load() == 0 {
		t.Errorf("get: %+v, with %d ranges", a, ranges.Load())
	}
}
