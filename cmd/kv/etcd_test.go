package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/client"
	"kv/client/etcdtest"
	"kv/cmd/kv/internal/target"
	"kv/internal/dial"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/command"
)

// The tests named OnEtcd need a real etcd; see package etcdtest.

// on runs lines of the shell on a cluster.
func on(t *testing.T, address, lines string, flags ...string) result {
	t.Helper()
	return call(t, "", append([]string{"repl", address, "-timeout", "1m", "-c", lines}, flags...)...)
}

func dialEtcd(t *testing.T, addresses []string, options ...client.Option) *client.Client {
	c, err := client.Dial(addresses, append([]client.Option{client.WithEtcd("", ""), client.WithTimeout(time.Minute)}, options...)...)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// etcdAPI returns a connection for etcd's own calls.
func etcdAPI(t *testing.T, address string) *grpc.ClientConn {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

func errOf[T any](_ T, err error) error { return err }

// etcdValues stand for arguments and for the values of flags, by their names.
var etcdValues = map[string]string{
	"KEY": "k", "PREFIX": "k", "VALUE": "v", "MEMBER": "n1", "REV": "$rev", "ID": "$id", "TIME": "1h", "TTL": "1h", "N": "1",
	"FIELD": "value", "NAME": "utf-8", "MIX": "put=1,txn=1", "FILE": "$dir/in.json",
	"TEXT": "3", "PROGRAM": "true", "FORMAT": "json", "WHAT": "skip",
}

// etcdLines are the exceptions to lineOnEtcd: by command, or by command and flag. An empty one is not run.
var etcdLines = map[string]string{
	"put": "put k v", "put -": "", "put -file": "put k", "put -keep-value": "put k", "put -if-absent": "put new v",
	"watch": "watch -from-rev $rev -count 1", "txn": "txn 'if present k; put k 4'", "lock": "lock k -run true",
	"find": "find k", "copy": "copy k c", "move": "move k m", "compare": "compare k -rev $rev",
	"backup": "backup $dir/$id.kv", "backup -verify": "backup $dir/in.kv", "restore": "restore $dir/in.kv",
	"export": "export $dir/$id.json", "import -document": "export $dir/in.yaml; import $dir/in.yaml",
	"import -prune": "import $dir/in.json app/", "watch -state": "watch k -count 1 -run true",
	"copy -as-is": "copy k c -prefix", "move -as-is": "move k m -prefix",
	"revert -prefix": "revert k $rev -as-is",
	"transfer":       "transfer n1", "load": "load 100", "check": "get k; check",

	"backup -full": "", "backup -dir": "", "backup -keep": "", // see TestFullBackupOnEtcd
	"history -prefix": "", "history -since": "", "history -by": "", "revert -by": "", // see TestNoFolderHistoryOnEtcd
	"move -exit-code": "",                       // a move always changes something
	"edit":            "", "compare -since": "", // they need a prompt; see TestPromptOnEtcd
	"import -key-field": "", // it needs a file of records; see the transcripts of package keys
}

// lineOnEtcd returns a command with the arguments that it needs, or its example if their names say too little.
func lineOnEtcd(c *command.Command) string {
	if line, listed := etcdLines[c.Name]; listed {
		return line
	}
	line := c.Name
	required, _, _ := strings.Cut(c.Args, "[")
	for name := range strings.FieldsSeq(required) {
		value, known := etcdValues[strings.TrimSuffix(name, "…")]
		if !known {
			return c.Example
		}
		line += " " + value
	}
	return line
}

// linesOnEtcd returns a command alone, and with each of its flags.
func linesOnEtcd(c *command.Command) []string {
	line := lineOnEtcd(c)
	if line == "" {
		return nil
	}
	lines := []string{line}
	for _, f := range flagsOf(c) {
		name, _ := flag.UnquoteUsage(f)
		value, known := etcdValues[name]
		if !known {
			value, _, _ = strings.Cut(name, "|")
		}
		if f.Name == "html" {
			value = "$dir/check.html"
		}
		base, special := etcdLines[c.Name+" -"+f.Name]
		if !special {
			base = cmp.Or(planOnEtcd(c.Name, f.Name), line)
		}
		if base != "" {
			lines = append(lines, base+" -"+f.Name+" "+value)
		}
	}
	return lines
}

// planOnEtcd returns the line to which a flag of a plan can be added, or "" for other flags.
func planOnEtcd(name, flag string) string {
	plan := map[string]string{
		"import": "import $dir/in.json", "restore": "restore $dir/in.kv", "revert": "revert k $rev -prefix -as-is",
		"copy": "copy k c", "move": "move k m",
	}[name]
	switch {
	case plan == "":
		return ""
	case flag == "exit-code": // it finds nothing to change
		return plan + "; " + plan + " -dry-run"
	case flag == "prev":
		return plan + " -dry-run"
	case flag == "dry-run", flag == "if-rev", flag == "as-is":
		return plan
	}
	return ""
}

func TestNoFolderHistoryOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	on(t, address, "put p/k 1; history p/ -prefix").expect(t, 1, "a watch from a revision")
	on(t, address, "revert p/ 1 -prefix -by ann").expect(t, 1, "etcd")
}

func TestFullBackupOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	on(t, address, "set dir "+t.TempDir()+"; backup -dir $dir -keep 2").expect(t, 1, "etcdctl snapshot save")
}

// Each command of the table works on etcd with each of its flags, or declares why it does not.
func TestEveryCommandOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	const prepare = "delete '' -prefix -y; put k 1; put k 2; set rev = put k 3; set id = lease grant 1h; " +
		"backup $dir/in.kv -force; export $dir/in.json -force; "
	for _, c := range repl.Commands.All() {
		if c.NotOnEtcd != "" || c.Playground {
			r := on(t, address, "list -count; "+cmp.Or(c.Example, c.Name))
			if r.code != 1 || !strings.Contains(r.err, "no counterpart on etcd") && !strings.Contains(r.err, "playground") {
				t.Errorf("%s is not refused: %+v", c.Name, r)
			}
			continue
		}
		for _, line := range linesOnEtcd(c) {
			waitFor(t, line, func() (bool, any) { // some commands have short timeouts of their own
				r := on(t, address, "set dir "+t.TempDir()+"; "+prepare+line)
				return r.code == 0, r
			})
		}
	}
}

func TestLimitsAndPagesOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, nil).Addresses[0]
	var keys, large strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&keys, "k%04d=%d\n", i, i%7)
	}
	for i := range 4 {
		fmt.Fprintf(&large, "large%d=%s\n", i, strings.Repeat("x", 600<<10))
	}
	on(t, address, "import "+write(t, "keys.env", keys.String())+"; import "+write(t, "large.env", large.String())+"; list -count").expect(t, 0, "3004")
	on(t, address, "list k -count -all -o jsonl").expect(t, 0, `"applied_index":null`)
	on(t, address, "list k | wc -l").expect(t, 0, "3000")
	on(t, address, "list k -reverse -limit 2").expect(t, 0, "k2999\t3\nk2998\t2\n")
	on(t, address, "list k -sort value -reverse -limit 2").expect(t, 0, "k0006\t6\nk0013\t6\n")
	on(t, address, `put "\x00\xff" "\xfe\x00"; list "\x00"`).expect(t, 0, `"\x00\xff"`+"\t"+`"\xfe\x00"`)
	for _, size := range []int{1600 << 10, 3 << 20} { // refused by etcd, and by its gRPC library
		on(t, address, "put big -file "+write(t, "big", strings.Repeat("x", size))).expect(t, 1, "too large", "Nothing was changed", "--max-request-bytes")
	}
	on(t, address, "txn '"+strings.Repeat("get a;", 129)+"'").expect(t, 1, "too many", "--max-txn-ops")
	on(t, address, "txn 'if value a >= x; get a'").expect(t, 1, "no counterpart")
	on(t, address, "put a 1 -ttl 60500ms").expect(t, 0, "The lease lasts 1m")
	on(t, address, "put gone 1; delete gone; history gone | cut -f 1").expect(t, 0, "delete\nput\n")

	on(t, address, "put bench/0000000000 mine").expect(t, 0)
	call(t, "", "bench", address, "-keys", "1", "-preload", "-clients", "1", "-warmup", "1ms", "-duration", "100ms", "-mix", "put", "-timeout", "1m")
	on(t, address, "expect list bench/ -count == 2; expect get bench/0000000000 == mine").expect(t, 0)
}

// A full etcd lets the shell look at keys and delete them.
func TestDeleteWhenFullOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, etcdtest.Config{"quota-backend-bytes": 256 << 10}).Addresses[0]
	on(t, address, "put gone 1; delete gone; put a 1; put b 1").expect(t, 0)
	large := write(t, "large", strings.Repeat("x", 100<<10))
	waitFor(t, "etcd to be full", func() (bool, any) {
		r := on(t, address, "put large -file "+large)
		return strings.Contains(r.err, "etcdctl alarm disarm") && !strings.Contains(r.err, "try again"), r
	})
	on(t, address, "history gone | cut -f 1").expect(t, 0, "delete\nput\n")
	on(t, address, "expect delete a == 1; expect delete b -prefix == 1").expect(t, 0)
}

// A history finds deletions at any distance, whatever the limit of a transaction, and adds nothing to the log.
func TestHistoryOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdtest.Start(t, 1, etcdtest.Config{"max-txn-ops": 4}).Addresses[0]
	c, want := dialEtcd(t, []string{address}), ""
	for _, distance := range []int{0, 1, 3, 4, 5, 31, 32, 33, 70} {
		put, err := c.Put(t.Context(), "k", []byte("v"))
		must(t, err)
		must(t, errOf(c.Delete(t.Context(), "k")))
		want = fmt.Sprintf("delete\t%d\tk\nput\t%d\tk\tv\n", put.Revision+1, put.Revision) + want
		for range distance {
			must(t, errOf(c.Put(t.Context(), "other", nil)))
		}
	}
	before, err := c.Status(t.Context(), "")
	must(t, err)
	on(t, address, "history k").expect(t, 0, want)
	if after, err := c.Status(t.Context(), ""); err != nil || after.CommitIndex != before.CommitIndex {
		t.Errorf("the commit index went from %d to %d: %v", before.CommitIndex, after.CommitIndex, err)
	}
}

func TestTLSOnEtcd(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(nil) // for its certificate, which is its own CA and names 127.0.0.1
	web.Close()
	own := web.TLS.Certificates[0]
	leaf := *web.Certificate()
	leaf.ExtKeyUsage = append(leaf.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	der, err := x509.CreateCertificate(nil, &leaf, &leaf, leaf.PublicKey, own.PrivateKey)
	must(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	must(t, err)
	cert := write(t, "cert.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	key := write(t, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})))
	config, err := client.TLSFiles{CA: cert, Cert: cert, Key: key}.Load()
	must(t, err)
	address := etcdtest.Start(t, 1, etcdtest.Config{"client-transport-security": map[string]any{
		"cert-file": cert, "key-file": key, "trusted-ca-file": cert, "client-cert-auth": true}}, client.WithTLS(config)).Addresses[0]

	on(t, address, "put a 1", "--cacert", cert, "--cert", cert, "--key", key).expect(t, 0)
	on(t, address, "get a", "--insecure-skip-tls-verify", "--cert", cert, "--key", key).expect(t, 0, "1\n")
	variables := []string{"ETCDCTL_CACERT=" + cert, "ETCDCTL_CERT=" + cert, "ETCDCTL_KEY=" + key}
	for _, scheme := range []string{"https://", ""} {
		kv(t, variables, "get", "a", "-addr", scheme+address, "-timeout", "1m").expect(t, 0, "1\n")
	}
	call(t, "", "get", "a", "-addr", "https://"+address).expect(t, 1, "unknown authority", "-cacert")
	call(t, "", "get", "a", "-addr", address).expect(t, 1, "-cacert")
	call(t, "", "get", "a", "-addr", address, "-cacert", cert).expect(t, 1)
}

// etcdctl's variables do not keep a command from kv, and kv does not ignore its flags.
func TestEtcdSettingsAndKV(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address := sharedCluster(t)
	kv(t, []string{"ETCDCTL_CACERT=" + filepath.Join(t.TempDir(), "none"), "ETCDCTL_USER=root", "ETCDCTL_ENDPOINTS=127.0.0.1:1"},
		"get", "etcd/none", "-addr", address, "-timeout", "1m").expect(t, 3)
	on(t, address, "get a", "-user", "root:secret").expect(t, 2, "no passwords")
}

func TestProbeForTLS(t *testing.T) {
	t.Parallel()
	paused, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer paused.Close()
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	silent := paused.Addr().String()
	speaksTLS := func(addresses []string, patience time.Duration) bool {
		speaks := target.ProbeTLS(new(dial.TCP), addresses, nil, time.Hour, patience)
		return speaks
	}
	if speaksTLS([]string{silent}, time.Millisecond) || speaksTLS(target.Split(silent, sharedCluster(t)), time.Hour) {
		t.Error("a silent server or kv speaks TLS")
	}
	if !speaksTLS([]string{silent, web.Listener.Addr().String()}, time.Hour) {
		t.Error("a silent server hides one that speaks TLS")
	}
}

func TestPasswordStaysSecret(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, flags := range []string{"--user root:secret", "-user=root:secret", "-user root -password secret", "--password=secret"} {
		r := call(t, "", strings.Fields("127.0.0.1:2379 "+flags)...)
		if r.expect(t, 2, "kv repl", "PASSWORD"); strings.Contains(r.err, "secret") {
			t.Errorf("%s: %s", flags, r.err)
		}
	}
	kv(t, []string{"ETCDCTL_CACERT=" + filepath.Join(t.TempDir(), "none")},
		"get", "a", "-addr", sharedCluster(t), "-user", "root:secret", "-timeout", "1m").expect(t, 2, "unencrypted")
}

// etcd may keep the write that crosses its quota.
func TestQuotaOnEtcd(t *testing.T) {
	t.Parallel()
	c := dialEtcd(t, etcdtest.Start(t, 1, etcdtest.Config{"quota-backend-bytes": 1 << 20}).Addresses)
	var err error
	waitFor(t, "a full database", func() (bool, any) {
		_, err = c.Put(t.Context(), "k", make([]byte, 300<<10))
		return err != nil, err
	})
	if !errors.Is(err, client.ErrQuota) || client.OutcomeOf(err) != client.Unknown {
		t.Errorf("got %v with the outcome %v", err, client.OutcomeOf(err))
	}
}

func TestLeasePagesOnEtcd(t *testing.T) {
	t.Parallel()
	const n = 600
	var lists, lookUps atomic.Int64
	ctx, c := t.Context(), dialEtcd(t, etcdtest.Start(t, 1, nil).Addresses, client.WithDialOptions(grpc.WithChainUnaryInterceptor(
		func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			switch req.(type) {
			case *pb.LeaseLeasesRequest:
				lists.Add(1)
			case *pb.LeaseTimeToLiveRequest:
				lookUps.Add(1)
			}
			return next(ctx, method, req, reply, conn, opts...)
		})))
	for range n {
		must(t, errOf(c.Grant(ctx, time.Hour)))
	}
	if ids, err := c.LeaseIDs(ctx); len(ids) != n || lookUps.Load() != 0 {
		t.Errorf("%d IDs after %d look-ups: %v", len(ids), lookUps.Load(), err)
	}
	lists.Store(0)
	if leases, err := c.Leases(ctx); len(leases) != n || lists.Load() != 1 {
		t.Errorf("%d leases after %d lists: %v", len(leases), lists.Load(), err)
	}
}

// The option for etcd costs no request on kv.
func TestEtcdCostsNoRequest(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	var foreign atomic.Int64
	c := dialEtcd(t, target.Split(sharedCluster(t)), client.WithDialOptions(grpc.WithChainUnaryInterceptor(
		func(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, next grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if !strings.HasPrefix(method, "/kv.") {
				foreign.Add(1)
			}
			return next(ctx, method, req, reply, conn, opts...)
		})))
	if _, err := c.Get(t.Context(), "k"); err != nil || c.IsEtcd(t.Context()) || foreign.Load() > 0 {
		t.Errorf("get: %v, after %d calls of etcd's API", err, foreign.Load())
	}
}

// While the leader is killed, each write is sent at most once if it may have happened, and reported as it went.
func TestFailoverOnEtcd(t *testing.T) {
	t.Parallel()
	ctx, etcd := t.Context(), etcdtest.Start(t, 3, nil)
	waitFor(t, "a transfer", func() (bool, any) {
		r := on(t, etcd.Addresses[1], "transfer; transfer n1; expect leader == n1; health; members")
		return r.code == 0, r
	})
	var unknown sync.Map
	var succeeded atomic.Int64
	var writers sync.WaitGroup
	var done atomic.Bool
	c := dialEtcd(t, etcd.Addresses[:1])
	must(t, errOf(c.Members(ctx)))
	for w := range 8 {
		writers.Go(func() {
			for i := 0; !done.Load(); i++ {
				key := fmt.Sprint(w, "/", i)
				bounded, cancel := context.WithTimeout(ctx, 3*time.Second)
				if _, err := c.Put(bounded, key, nil); err == nil {
					succeeded.Add(1)
				} else {
					unknown.Store(key, client.OutcomeOf(err) == client.Unknown)
				}
				cancel()
			}
		})
	}
	more := func() {
		goal := succeeded.Load() + 100
		waitFor(t, "writes", func() (bool, any) { return succeeded.Load() >= goal, succeeded.Load() })
	}
	more()
	etcd.Kill(0)
	more()
	done.Store(true)
	writers.Wait()
	l, err := c.List(ctx, "")
	must(t, err)
	confirmed := int64(0)
	for kv, err := range l.All() {
		must(t, err)
		if mayHave, failed := unknown.Load(kv.Key); kv.Version != 1 || failed && mayHave == false {
			t.Errorf("%s was written %d times; its put failed: %v, with an unknown outcome: %v", kv.Key, kv.Version, failed, mayHave)
		} else if !failed {
			confirmed++
		}
	}
	if confirmed != succeeded.Load() {
		t.Errorf("%d of %d confirmed writes are there", confirmed, succeeded.Load())
	}
}

// An etcd watcher that resumes on kv is told that it has missed something, also if it came before the data.
func TestMigrateOnEtcd(t *testing.T) {
	t.Parallel()
	ctx, source := t.Context(), etcdtest.Start(t, 1, nil).Addresses[0]
	nodes, err := playground.Open(ctx, playground.Config{Nodes: 1, FreePorts: true, Dir: t.TempDir()})
	must(t, err)
	defer nodes.Close()
	target := nodes.Addresses()[0]
	r := on(t, source, "set id = lease grant 1h; put a 1; put a 2; put b 3 -lease $id; echo $id")
	r.expect(t, 0, "4\n")
	id := strings.Fields(r.out)[3]
	watch := func() pb.Watch_WatchClient {
		bounded, cancel := context.WithTimeout(ctx, mostWait)
		t.Cleanup(cancel)
		w, err := pb.NewWatchClient(etcdAPI(t, target)).Watch(bounded)
		must(t, err)
		must(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a"), StartRevision: 5}}}))
		must(t, errOf(w.Recv()))
		return w
	}
	early := watch()
	call(t, "", "migrate", target, "-addr", source, "-timeout", "1m").expect(t, 1, "must be a kv cluster")
	call(t, "", "migrate", "http://"+source, "-addr", target, "-timeout", "1m", "-o", "table").expect(t, 0, "2 keys and 1 lease of revision 4 copied and verified")
	for _, w := range []pb.Watch_WatchClient{early, watch()} {
		if resp, err := w.Recv(); resp.GetCompactRevision() <= 5 {
			t.Errorf("the watcher got %v, %v", resp, err)
		}
	}
	on(t, target, "list; lease list "+id).expect(t, 0, "a\t2\nb\t3\nb\n")
	call(t, "", "migrate", source, "-addr", target, "-timeout", "1m", "-o", "table").expect(t, 0, "there already")
	on(t, target, "put c 1").expect(t, 0)
	call(t, "", "migrate", source, "-addr", target, "-timeout", "1m").expect(t, 1, "other data")
}

// etcdWithPasswords starts an etcd with the users root and app, and returns its address.
func etcdWithPasswords(t *testing.T) string {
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
	return address
}

func TestPasswordsOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdWithPasswords(t)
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
	if _, err := c.Put(t.Context(), "a", nil); err != nil || logins.Load() != 2 {
		t.Errorf("put with an expired token: %v after %d logins", err, logins.Load())
	}
}

// Through a tunnel, only one of three voters answers the client, although the cluster is healthy.
func TestOneReachableMemberIsNoOutageOnEtcd(t *testing.T) {
	t.Parallel()
	only := etcdtest.Start(t, 3, nil).Addresses[0]
	tunnel := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		if address != only {
			return nil, errors.New("no route")
		}
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	})
	c, err := client.Dial([]string{only}, client.WithEtcd("", ""), client.WithDialOptions(tunnel))
	must(t, err)
	defer c.Close()
	ctx, stop := c.LimitOutage(t.Context(), 3*time.Second)
	defer stop()
	for began := time.Now(); time.Since(began) < 5*time.Second; time.Sleep(100 * time.Millisecond) {
		must(t, errOf(c.Put(ctx, "k", nil)))
	}
}
