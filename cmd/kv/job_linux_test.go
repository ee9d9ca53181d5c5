package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
)

// daemonJob starts a process in a session of its own, which prints "daemon" and its ID.
const daemonJob = `setsid sh -c 'echo "daemon $$"; exec sleep 600 >/dev/null 2>&1' & `

// daemonOf waits for the process of daemonJob.
func daemonOf(t *testing.T, p *process) (pid int) {
	t.Helper()
	p.waitWritten(t, "daemon ")
	_, rest, _ := strings.Cut(p.text(), "daemon ")
	pid, err := strconv.Atoi(strings.Fields(rest)[0])
	must(t, err)
	return pid
}

func awaitEnd(t *testing.T, pid int) {
	t.Helper()
	waitFor(t, fmt.Sprint("the end of process ", pid), func() (bool, any) { return stateOf(pid) == "", stateOf(pid) })
}

func TestLostLockEndsAllDescendants(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := dialEtcd(t, []string{sharedCluster(t)})
	p := background(t, "lock", "job/lost", "-addr", sharedCluster(t), "-ttl", "1h", "-run", daemonJob+"wait")
	daemon := daemonOf(t, p)
	must(t, errOf(c.Delete(t.Context(), queueOf(t, c, "job/lost", 1)[0].Key)))
	p.ends(t, 1, "lost the lock")
	if state := stateOf(daemon); state != "" {
		t.Errorf("the daemon is in the state %s", state)
	}
}

// After the program has exited, kv keeps the lock for the daemon, until a signal ends the wait.
func TestSignalEndsTheWaitForLeftovers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := dialEtcd(t, []string{sharedCluster(t)})
	const job = `(while kill -0 $$ 2>/dev/null; do sleep 0.02; done; ` + daemonJob + `) & exit 3`
	p := background(t, "lock", "job/left", "-addr", sharedCluster(t), "-ttl", "1h", "-run", job)
	daemon := daemonOf(t, p)
	queueOf(t, c, "job/left", 1)
	p.signal(t, syscall.SIGTERM)
	p.ends(t, 3, fmt.Sprint("process ", daemon))
	if state := stateOf(daemon); state != "" {
		t.Errorf("the daemon is in the state %s", state)
	}
}

func TestJobEndsWhileKVIsStopped(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	p := background(t, "lock", "job/stopped", "-addr", sharedCluster(t), "-ttl", "10s", "-run", daemonJob+"wait")
	daemon := daemonOf(t, p)
	p.signal(t, syscall.SIGSTOP)
	awaitEnd(t, daemon)
	p.signal(t, syscall.SIGCONT)
	p.ends(t, 1, "the lock")
}

func TestDaemonOutlivesPlayground(t *testing.T) {
	t.Parallel()
	p := background(t, "playground", "-nodes", "1", "-run", daemonJob+"wait")
	daemon := daemonOf(t, p)
	p.signal(t, syscall.SIGTERM)
	p.ends(t, 143, "")
	if stateOf(daemon) == "" {
		t.Fatal("the daemon has ended")
	}
	must(t, syscall.Kill(daemon, syscall.SIGKILL))
}

func TestReplacedClusterEndsTheJob(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start(t, n1.environment(), "-bootstrap")
	n1.ready(t)
	p := background(t, "lock", "l", "-addr", n1.address(), "-ttl", "1h", "-run", "echo ready; sleep 600")
	p.waitWritten(t, "ready")
	n1.kill(t)
	n1.dir = filepath.Join(t.TempDir(), "new")
	n1.start(t, n1.environment(), "-bootstrap")
	p.ends(t, 1, "the cluster was replaced")
}

func TestLockWait(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	c := dialEtcd(t, []string{sharedCluster(t)})
	lock := func(args ...string) result {
		return call(t, "", append([]string{"lock", "job/wait", "-addr", sharedCluster(t)}, args...)...)
	}
	put(t, c, "job/wait/2026-11", "done") // it looks like a key of the queue, but has no lease
	lock("-wait", "1ns", "--", "echo", "-n", "free").expect(t, 0, "free")
	must(t, errOf(c.Delete(t.Context(), "job/wait/2026-11")))
	holder := background(t, "lock", "job/wait", "-addr", sharedCluster(t), "-ttl", "1h")
	key := queueOf(t, c, "job/wait", 1)[0].Key
	for _, wait := range []string{"0", "50ms"} {
		lock("-wait", wait, "--", "false").expect(t, 75, "did not get the lock job/wait", "held as "+key)
		queueOf(t, c, "job/wait", 1)
	}
	x := open(t, nil, "lock", "job/wait", "-addr", sharedCluster(t), "-wait", "1h", "--", "echo", "my turn")
	x.Wait("Waiting for the lock job/wait, which is held as " + key)
	holder.signal(t, syscall.SIGTERM)
	x.Wait("^my turn")
}

// TestOwnEtcdctlVariables: they stay as they are, and a kv in the program still finds the cluster of the lock.
func TestOwnEtcdctlVariables(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me, file := newAccount(t).withKV(t), filepath.Join(t.TempDir(), "app.pem")
	secured := me.bootstrap(t).address()
	me.kv(t, "user add app -read app/ -write app/ -out", file).expect(t, 0)
	asEtcd := fmt.Sprintf("lock app/l -addr %s -cacert %s -cert %[2]s -key %[2]s -run", secured, file)
	own := me.with("ETCDCTL_ENDPOINTS=127.0.0.1:1").with("ETCDCTL_CERT=own.pem")
	const show = `echo "$ETCDCTL_ENDPOINTS $ETCDCTL_CERT ${ETCDCTL_KEY-unset}"; `
	own.kv(t, asEtcd, show+"kv put app/a 1").expect(t, 0, "127.0.0.1:1 own.pem unset\n", "etcdctl uses 127.0.0.1:1")
	own.kv(t, "playground -nodes 1 -run", `[ "$ETCDCTL_ENDPOINTS$ETCDCTL_CERT" = "$ETCD_ENDPOINTS" ]`).expect(t, 0)

	r := me.kv(t, "lock app/l -credentials "+file+" -run", `kv lock app/m -run 'grep BEGIN "$ETCDCTL_CACERT"'`)
	if r.out != "-----BEGIN CERTIFICATE-----\n" || r.err != "" {
		t.Errorf("the CA file under two locks: %+v", r)
	}
}

// After a job, Ctrl-Z stops kv together with its pager or editor, so the user's shell gets the terminal.
func TestCtrlZAfterAJob(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	script := filepath.Join(t.TempDir(), "script.kv")
	lines := "lock job/z -- true; lock job/z -- true; echo | sh -c 'echo $$ reads; read -r a </dev/tty'\n"
	must(t, os.WriteFile(script, []byte(lines), 0o600))
	x, run, wait := bashWithKV(t, sharedCluster(t))
	run("stty susp ^Z; kv repl -echo never -f " + script)
	reader, err := strconv.Atoi(x.Wait(`^(\d+) reads`))
	must(t, err)
	x.Press("\x1a")
	wait(128 + int(syscall.SIGTSTP))
	// bash waits only for kv. Until the reader has stopped too, its pending read can take a key that is meant for bash.
	waitFor(t, "the reader to stop", func() (bool, any) {
		state := stateOf(reader)
		return state == "T", state
	})
	run("fg")
	x.Press("\r")
	wait(0)
}
