//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/etcdtest"
	"kv/node/nodetest/testsched"
)

func (p *process) ends(t *testing.T, code int, text string) {
	t.Helper()
	if got := p.wait(t); got != code || !strings.Contains(p.text(), text) {
		t.Errorf("exit code %d, want %d and %q in:\n%s", got, code, text, p.text())
	}
}

// queueOf waits until a lock has so many keys, and returns them, the holder's first.
func queueOf(t *testing.T, c *client.Client, name string, n int) (keys []client.KeyValue) {
	t.Helper()
	waitFor(t, fmt.Sprint(n, " keys of ", name), func() (bool, any) {
		l, err := c.List(t.Context(), name+"/", client.Sorted(client.SortByCreateRevision))
		must(t, err)
		keys = nil
		for kv, err := range l.All() {
			must(t, err)
			keys = append(keys, kv)
		}
		return len(keys) == n, keys
	})
	return keys
}

func TestLock(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testLock(t, sharedCluster(t))
}

func TestLockOnEtcd(t *testing.T) { t.Parallel(); testLock(t, etcdtest.Start(t, 1, nil).Addresses[0]) }

func testLock(t *testing.T, address string) {
	c := dialEtcd(t, []string{address})
	lock := func(t *testing.T, name string, more ...string) *process {
		return background(t, append([]string{"lock", name, "-addr", address, "-ttl", "1h", "-timeout", "1m"}, more...)...)
	}
	t.Run("exit codes", func(t *testing.T) {
		for line, code := range map[string]int{"true": 0, "exit 42": 42, "kill -KILL $$": 137} {
			call(t, "", "lock", "locks/code", "-addr", address, "-ttl", "1h", "-run", line).expect(t, code)
		}
		call(t, "input", "lock", "locks/code", "-addr", address, "-run", "cat").expect(t, 0, "input")
	})
	t.Run("waits for etcd's clients", func(t *testing.T) {
		api := etcdAPI(t, strings.Split(address, ",")[0])
		lease, err := pb.NewLeaseClient(api).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{TTL: 3600})
		must(t, err)
		theirs := fmt.Sprintf("locks/both/%x", lease.ID) // as their Mutex writes it
		must(t, errOf(pb.NewKVClient(api).Put(t.Context(), &pb.PutRequest{Key: []byte(theirs), Lease: lease.ID})))
		session, err := concurrency.NewSession(t.Context(), c, time.Hour)
		must(t, err)
		defer session.Close(t.Context())
		if err := concurrency.NewMutex(session, "locks/both").TryLock(t.Context()); err == nil {
			t.Fatal("the lock has two holders")
		}
		canceled := lock(t, "locks/both", "-run", "echo ran")
		queueOf(t, c, "locks/both", 2)
		canceled.signal(t, syscall.SIGINT)
		canceled.ends(t, 1, "canceled while waiting for the lock locks/both")
		queueOf(t, c, "locks/both", 1)
		p := lock(t, "locks/both", "-run", `echo "$KV_LOCK_KEY $KV_LOCK_TOKEN"`)
		ours := queueOf(t, c, "locks/both", 2)[1]
		must(t, errOf(c.Delete(t.Context(), theirs)))
		p.ends(t, 0, fmt.Sprintln(ours.Key, ours.CreateRevision))
		queueOf(t, c, "locks/both", 0)
	})
	t.Run("a key that is named by its granted lease", func(t *testing.T) {
		session, err := concurrency.NewSession(t.Context(), c, time.Hour)
		must(t, err)
		defer session.Close(t.Context())
		data := fmt.Sprintf("locks/data/%x", session.Lease())
		must(t, errOf(c.Put(t.Context(), data, []byte("10.0.0.1"), client.WithLease(session.Lease()))))
		leader, err := concurrency.NewElection(session, "locks/data").Leader(t.Context())
		if leader.Key != data { // that is how etcd's clients write a candidate, whatever the ID of their lease
			t.Errorf("the leader is %q, %v", leader.Key, err)
		}
	})
	t.Run("signals", func(t *testing.T) {
		p := lock(t, "locks/signal", "-run", `trap 'echo tidy; exit 0' INT; echo ready; while :; do sleep 0.05; done`)
		p.waitWritten(t, "ready")
		p.signal(t, syscall.SIGINT)
		p.ends(t, 0, "tidy")
		p = lock(t, "locks/signal")
		p.waitWritten(t, "locks/signal/")
		p.signal(t, syscall.SIGTERM)
		p.ends(t, 0, "")
		queueOf(t, c, "locks/signal", 0)
	})
	for name, lose := range map[string]func(client.KeyValue) error{
		"deleted": func(kv client.KeyValue) error { return errOf(c.Delete(t.Context(), kv.Key)) },
		"revoked": func(kv client.KeyValue) error { return errOf(c.Revoke(t.Context(), kv.Lease)) },
	} {
		t.Run(name, func(t *testing.T) {
			// The child shares the output, so the wait for the process includes it.
			p := lock(t, "locks/"+name, "-run", "sleep 600 & echo ready; wait")
			p.waitWritten(t, "ready")
			must(t, lose(queueOf(t, c, "locks/"+name, 1)[0]))
			p.ends(t, 1, "lost the lock")
		})
	}
}

func TestLockWithoutRenewal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	p := background(t, "lock", "l", "-addr", n1.address(), "-ttl", "3s", "-run", "echo ready; sleep 600")
	p.waitWritten(t, "ready")
	n1.kill(t)
	p.ends(t, 1, "not renewed in time")
}

func TestWatchRuns(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testWatchRuns(t, sharedCluster(t))
}

func TestWatchState(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testWatchState(t, sharedCluster(t))
}

func TestWatchStateOnEtcd(t *testing.T) {
	t.Parallel()
	testWatchState(t, etcdtest.Start(t, 1, nil).Addresses[0])
}

func testWatchState(t *testing.T, address string) {
	c, dir := dialEtcd(t, []string{address}), t.TempDir()
	lease, err := c.Grant(t.Context(), time.Hour)
	must(t, err)
	must(t, errOf(c.Put(t.Context(), "state/leased", []byte("a\x00\xff"), client.WithLease(lease.ID))))
	list := func() string { return call(t, "", "list", "state/", "-addr", address, "-o", "jsonl").out }
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(dir, name)) // it may not exist yet
		return string(text)
	}
	line := "cd " + dir + "; cat >keys; echo ran | tee -a runs; until [ -e go ]; do sleep 0.05; done"
	p := background(t, "watch", "state/", "-addr", address, "-timeout", "1m", "-state", "-run", line)
	p.waitWritten(t, "ran")
	if got, want := read("keys"), list(); got != want || want == "" {
		t.Errorf("the first run got %q, want %q", got, want)
	}
	const changes = 50
	for i := range changes {
		put(t, c, fmt.Sprint("state/", i), "v")
	}
	must(t, os.WriteFile(filepath.Join(dir, "go"), nil, 0o600))
	want := list()
	waitFor(t, "a run with all keys", func() (bool, any) { return read("keys") == want, read("keys") })
	runs := strings.Count(read("runs"), "ran")
	if runs > changes/2 { // the last changes may still have been on their way
		t.Errorf("%d runs for %d changes", runs, changes)
	}
}

// The manual's line for a proxy runs as it is written, with a systemctl that prints what the proxy would read.
func TestWatchStateLineOfTheManual(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("the line needs jq")
	}
	page, err := os.ReadFile("../../docs/use/programs.md")
	must(t, err)
	found := regexp.MustCompile(`(?m)^kv watch web/ -state -run '(.*)'\r?$`).FindSubmatch(page)
	if found == nil {
		t.Fatal("the manual does not have the line")
	}
	address, c := oneNode(t)
	dir := t.TempDir()
	prelude := "cd " + dir + `; systemctl() { echo "$* with" $(cat servers); }; trap 'echo "run $KV_WATCH_REV"' EXIT; `
	put(t, c, "web/a", "10.0.0.1")
	p := background(t, "watch", "web/", "-addr", address, "-timeout", "1m", "-state", "-run", prelude+string(found[1]))
	p.waitWritten(t, "reload proxy with 10.0.0.1")
	last, err := c.Delete(t.Context(), "web/a")
	must(t, err)
	p.waitWritten(t, fmt.Sprint("run ", last.Revision))
	if servers, err := os.ReadFile(filepath.Join(dir, "servers")); string(servers) != "10.0.0.1\n" {
		t.Errorf("without a server, the file has %q: %v", servers, err)
	}
	put(t, c, "web/b", "10.0.0.2")
	p.waitWritten(t, "reload proxy with 10.0.0.2")
}

func TestWatchRunsOnEtcd(t *testing.T) {
	t.Parallel()
	testWatchRuns(t, etcdtest.Start(t, 1, nil).Addresses[0])
}

func testWatchRuns(t *testing.T, address string) {
	c := dialEtcd(t, []string{address})
	first, err := c.Put(t.Context(), "runs/$(echo x)", []byte("`echo y`"))
	must(t, err)
	binary, err := c.Put(t.Context(), "runs/\x00", []byte("a\x00b")) // other tests write between the two puts
	must(t, err)
	put(t, c, "runs/large", strings.Repeat("x", 500_000))
	put(t, c, "runs/empty", "")
	must(t, errOf(c.Delete(t.Context(), "runs/empty")))
	watch := func(line string) result {
		from := strconv.FormatUint(first.Revision, 10)
		outer := []string{"KV_WATCH_KEY=outer", "KV_WATCH_VALUE=outer"}
		return kv(t, outer, "watch", "runs/", "-addr", address, "-from-rev", from, "-count", "5", "-timeout", "1m", "-run", line)
	}
	want := "put runs/$(echo x) `echo y` 8\nput cnVucy8A unset 3\nput runs/large unset 500000\nput runs/empty  0\ndelete runs/empty unset 0\n"
	script := filepath.Join(t.TempDir(), "show.sh") // kv does not see which variables a file uses
	const show = `echo "$KV_WATCH_TYPE ${KV_WATCH_KEY-$KV_WATCH_KEY_BASE64} ${KV_WATCH_VALUE-unset}" $(wc -c)`
	must(t, os.WriteFile(script, []byte(show), 0o600))
	if r := watch("sh " + script); r.code != 0 || r.out != want {
		t.Errorf("got %+v, want\n%s", r, want)
	}
	second := fmt.Sprint("-from-rev ", binary.Revision)
	watch(`printf %s "$KV_WATCH_VALUE"`).expect(t, 1, "standard input", second)
	watch(`echo "${KV_WATCH_KEY}"`).expect(t, 1, "$KV_WATCH_KEY_BASE64", second)
	watch(`echo "$KV_WATCH_KEY_BASE64"`).expect(t, 0)
	watch("true").expect(t, 0) // which reads nothing
	watch("exit 9").expect(t, 9, fmt.Sprint("-from-rev ", first.Revision))
}

// TestProgramsInherit: the latest login is for another cluster than the shell's.
func TestProgramsInherit(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me, file := newAccount(t).withKV(t), filepath.Join(t.TempDir(), "app.pem")
	secured, unsecured := me.bootstrap(t).address(), sharedCluster(t)
	me.kv(t, "user add app -read app/ -write app/ -out", file).expect(t, 0)
	me.kv(t, "put inherit/which secured").expect(t, 0)
	me.kv(t, "put inherit/which open -addr", unsecured).expect(t, 0)

	me.prints(t, "open", "lock inherit/l -addr "+unsecured+" -run", "kv get inherit/which")
	me.prints(t, "app", "lock app/l -credentials "+file+" -run", "cd /; kv whoami")
	me.prints(t, "open", "lock app/l -credentials "+file+" -run", "kv get inherit/which -addr "+unsecured)
	asEtcd := fmt.Sprintf("lock app/l -addr %s -cacert %s -cert %[2]s -key %[2]s -run", secured, file)
	me.kv(t, asEtcd, "kv put app/a 1 && echo done && kv get inherit/which").expect(t, 1, "done", "app")

	me.kv(t, "repl "+unsecured+" -c", "echo | kv get inherit/which").expect(t, 1, "but its script uses", "-addr")
	if r := me.kv(t, "repl "+secured+" -c", "echo | kv get inherit/which"); r.err != "" {
		t.Errorf("an error for the same cluster: %s", r.err)
	}

	x := open(t, me.with("NO_COLOR=1"), "repl", unsecured)
	x.Wait(`^playground@127.0.0.1:\d+ n\d.*>$`)
	x.Press("export - inherit/ | kv import - inherited/; expect get inherited/which == open\r")
	x.Wait(`^as expected`)
	x.Press("context add lab; context use admin@" + secured + "; get inherit/which -o plain | tr a-z A-Z\r")
	x.Wait(`^SECURED\nkv@admin@127.0.0.1:\d+ n1.*>$`)
	x.Press("context use lab; lock inherit/l -run 'echo ready; read a; echo \"got $a\"'\r")
	x.Wait(`^ready`)
	x.Press("this\r")
	x.Wait(`^got this\nplayground@lab n\d.*>$`)
	x.Press("context\r")
	x.Wait(`\*\s+lab\s`)
	me.prints(t, "secured", "get inherit/which") // the shell has switched only itself

	x = open(t, me, "get", "inherit/which")
	x.Wait(`Using the login admin@` + secured)
	if r := me.kv(t, "get inherit/which"); r.err != "" {
		t.Errorf("a program is told of the cluster: %s", r.err)
	}
	me.kv(t, "context use lab").expect(t, 0)
	me.prints(t, "open", "get inherit/which")
	me.kv(t, "context use admin@"+secured).expect(t, 0)
	me.prints(t, "secured", "get inherit/which")
	me.kv(t, "context add app "+secured+" -credentials", file).expect(t, 0)
	me.prints(t, "app", "whoami -context app")
}

func TestLogoutAsks(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me := newAccount(t)
	address := me.bootstrap(t).address()
	me.kv(t, "context add lab "+address).expect(t, 0)
	x, run, wait := bashWithKV(t, address)
	answer := func(line, question, keys string, code int) {
		run(me[0] + " kv " + line)
		x.Wait(question + `(?s).*\[y/N\]`)
		x.Press(keys)
		wait(code)
	}
	answer("logout", "the only login of an admin", "\r", 1)
	answer("context remove admin@"+address, "the only login of an admin", "\r", 1)
	answer("context add lab localhost:1", "Replace the context lab", "\r", 1)
	answer("context remove lab", "Remove the context lab", "\r", 1)
	me.prints(t, "admin", "whoami -context lab")
	answer("logout", "Delete the credentials of admin", "y\r", 0)
	me.kv(t, "get a -addr "+address).expect(t, 1, "member.pem")
}
