//go:build programs

package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// These tests run with `make programs`. They need flock, unshare, dash, bash, gzip and etcdctl.

var competeFor = flag.Duration("compete", 2*time.Minute, "how long processes compete for a lock")

func TestProofLikeFlock(t *testing.T) {
	for _, c := range jobCases {
		for _, under := range []string{"flock", "kv"} {
			for _, shell := range []string{"dash", "bash"} {
				for place, terminal := range map[string]bool{"terminal": true, "no terminal": false} {
					if (terminal || !c.terminal) && (under == "kv" || c.flock != notRun) {
						name := strings.Join([]string{c.name, under, shell, place}, "/")
						t.Run(name, func(t *testing.T) { c.run(t, under, shell, terminal) })
					}
				}
			}
		}
	}
}

// TestProofWholeOutput: bash ends while the gzip behind its process substitution is still at work.
func TestProofWholeOutput(t *testing.T) {
	const job = `bash -c 'seq 200000 > >(gzip -9 >out.gz)'`
	me := newAccount(t).withKV(t).with("KV_ADDR=" + sharedCluster(t))
	for range 6 {
		for _, lock := range []string{"flock lock", "kv lock whole --"} {
			line := fmt.Sprintf("%s %s && %[1]s sh -c 'gzip -dc out.gz | wc -l'", lock, job)
			cmd := kvCommand(t, me)
			cmd.Path, cmd.Args, cmd.Dir = "/bin/sh", []string{"sh", "-c", line}, t.TempDir()
			if r := finish(t, cmd); r.code != 0 || r.out != "200000\n" || r.err != "" {
				t.Errorf("%s: %+v", line, r)
			}
		}
	}
}

// competingJob has three workers, each of which appends the fencing token to one file as long as it lives. One is under
// timeout, and two are in sessions of their own. One of these ignores SIGTERM in every fourth job.
const competingJob = `work='while :; do echo $KV_LOCK_TOKEN >>"$WORK"; sleep 0.02; done'
setsid sh -c "$work" &
(if [ $((KV_LOCK_TOKEN % 4)) = 0 ]; then trap '' TERM; fi; setsid sh -c "$work" &)
echo $KV_OF_JOB >"$WORK.holder"
timeout 1.5 sh -c "$work"
exit 0`

// TestProofOneHolder: if two jobs ever worked at once, a token would follow a higher one in the file.
func TestProofOneHolder(t *testing.T) {
	members, work := newTrio(t), filepath.Join(t.TempDir(), "work")
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, m.address())
	}
	end := time.Now().Add(*competeFor)
	var competitors sync.WaitGroup
	var running [5]atomic.Pointer[os.Process]
	var mu sync.Mutex
	codes := make(map[int]int) // guarded by mu
	for i := range running {
		competitors.Go(func() {
			for time.Now().Before(end) {
				cmd := kvCommand(t, []string{"WORK=" + work, fmt.Sprint("KV_OF_JOB=", i)}, "lock", "one",
					"-addr", strings.Join(addresses, ","), "-ttl", "20s", "-timeout", "30s", "-run", competingJob)
				if err := cmd.Start(); err != nil {
					t.Error(err)
					return
				}
				running[i].Store(cmd.Process)
				_ = cmd.Wait() // the process state tells
				mu.Lock()
				codes[cmd.ProcessState.ExitCode()]++
				mu.Unlock()
			}
		})
	}
	competitors.Go(func() {
		for time.Now().Before(end) {
			time.Sleep(rand.N(3 * time.Second))
			text, _ := os.ReadFile(work + ".holder")
			if i, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
				_ = running[i].Load().Signal(syscall.SIGTERM) // it may just have ended
			}
		}
	})
	kills := 0
	for ; time.Until(end) > 10*time.Second; kills++ {
		time.Sleep(5 * time.Second)
		leader := waitLeader(t, members...)
		leader.kill(t)
		waitLeader(t, others(members, leader)...)
		leader.start(t, leader.environment())
		leader.ready(t)
	}
	competitors.Wait()

	text, err := os.ReadFile(work)
	must(t, err)
	lines, holders, last := strings.Fields(string(text)), 0, 0
	for i, line := range lines {
		token, err := strconv.Atoi(line)
		if err != nil || token < last {
			t.Fatalf("line %d: the job with the token %s works after that with %d", i+1, line, last)
		}
		if token > last {
			holders, last = holders+1, token
		}
	}
	t.Logf("%d holders wrote %d lines; %d leaders were killed; exit codes: %v", holders, len(lines), kills, codes)
	if holders < len(running) || codes[143] == 0 || kills == 0 {
		t.Error("too little has happened")
	}
}

func TestProofEtcdctl(t *testing.T) {
	_, err := exec.LookPath("etcdctl")
	must(t, err)
	const etcdctl = "etcdctl --dial-timeout 1m --command-timeout 1m "
	const read = etcdctl + "get --print-value-only which"
	me := newAccount(t).withKV(t).with("ETCDCTL_API=3")
	secured, unsecured := me.bootstrap(t).address(), sharedCluster(t)
	me.kv(t, "put which secured").expect(t, 0)
	me.kv(t, "put which open -addr", unsecured).expect(t, 0)
	onOpen := "lock l -addr " + unsecured + " -run"

	t.Run("open", func(t *testing.T) { me.prints(t, "open", onOpen, read) })
	t.Run("secured", func(t *testing.T) {
		tmp := t.TempDir()
		me.with("TMPDIR="+tmp).prints(t, "secured", "lock l -run", read)
		expectEmpty(t, tmp)
		file := filepath.Join(tmp, "app.pem")
		me.kv(t, "user add app -read which -write l/ -read l/ -out", file).expect(t, 0)
		me.prints(t, "secured", "lock l -credentials "+file+" -run", read)
		asEtcd := fmt.Sprintf("lock l -addr %s -cacert %s -cert %[2]s -key %[2]s -run", secured, file)
		me.prints(t, "secured", asEtcd, read)
	})
	t.Run("an outer kv has set the endpoints", func(t *testing.T) {
		me.prints(t, "open", "lock l -run", "kv "+onOpen+" '"+read+"'")
	})
	own := me.with("ETCDCTL_ENDPOINTS=" + unsecured)
	t.Run("the user has set the endpoints", func(t *testing.T) {
		own.prints(t, "open\nsecured", "lock l -run", read+"; kv get which")
		own.kv(t, "lock l -- true").expect(t, 0, "etcdctl uses "+unsecured)
	})
	t.Run("playground", func(t *testing.T) {
		test := etcdctl + "put which playground >/dev/null; kv get which; kv lock l -- " + read
		own.with("ETCDCTL_CACERT=/none").prints(t, "playground\nplayground", "playground -nodes 1 -run", test)
		me.prints(t, "open", "get which -addr "+unsecured)
	})
	t.Run("--endpoints in a playground", func(t *testing.T) {
		test := etcdctl + "--endpoints $KV_ADDR put which flag >/dev/null; " + read + "; bash -c '" + read +
			" --endpoints=" + unsecured + "'"
		me.prints(t, "flag\nopen", "playground -nodes 1 -run", test)
	})
	t.Run("-serve", func(t *testing.T) {
		p := startCommand(t, kvCommand(t, own, "playground", "-serve", "-nodes", "1"))
		p.waitWritten(t, "ETCDCTL_ENDPOINTS=")
		cmd := kvCommand(t, own)
		line := "export $1; " + etcdctl + "put which served >/dev/null; kv get which"
		cmd.Path, cmd.Args = "/bin/sh", []string{"sh", "-c", line, "sh", p.text()}
		finish(t, cmd).expect(t, 0, "served")
		me.prints(t, "open", "get which -addr "+unsecured)
	})
	t.Run("--endpoints", func(t *testing.T) {
		me.prints(t, "open", onOpen, "env -u ETCDCTL_ENDPOINTS "+read+" --endpoints "+unsecured)
	})
	t.Run("etcdctl lock", func(t *testing.T) {
		inner := etcdctl + "lock both -- kv lock both -wait 0 -- true"
		me.kv(t, onOpen, inner+"; :").expect(t, 0, "did not get the lock both, which is held as both/")
	})
}

// TestProofSurvivor: kv runs without the right to signal a child of another user, as a user does beside sudo.
func TestProofSurvivor(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can start a process of another user")
	}
	c := dialEtcd(t, []string{sharedCluster(t)})
	for name, givesUp := range map[string]bool{"waits": false, "gives up": true} {
		cmd := kvCommand(t, nil, "lock", "survivor", "-addr", sharedCluster(t), "-run",
			`setsid setpriv --reuid 65534 sh -c 'echo "daemon $$"; exec sleep 600 >/dev/null 2>&1' &
			until grep -q sleep /proc/$!/comm; do sleep 0.02; done`)
		var err error
		cmd.Path, err = exec.LookPath("setpriv")
		must(t, err)
		cmd.Args = append([]string{"setpriv", "--bounding-set", "-kill", "--inh-caps", "-kill"}, cmd.Args...)
		p := startCommand(t, cmd)
		survivor := daemonOf(t, p)
		p.waitWritten(t, fmt.Sprintf(`cannot end process %d "sleep"`, survivor))
		queueOf(t, c, "survivor", 1)
		if givesUp {
			p.signal(t, syscall.SIGTERM)
			p.ends(t, 1, "gave up waiting")
		}
		must(t, syscall.Kill(survivor, syscall.SIGKILL))
		if !givesUp {
			p.ends(t, 0, "")
		}
		queueOf(t, c, "survivor", 0)
		t.Logf("%s: %s", name, p.text())
	}
}

// TestProofWatchAsProcess1: the first program leaves an orphan and a daemon. The second one finds the daemon running,
// and ends only when neither is a zombie.
func TestProofWatchAsProcess1(t *testing.T) {
	c := dialEtcd(t, []string{sharedCluster(t)})
	first, err := c.Put(t.Context(), "first/1", nil)
	must(t, err)
	put(t, c, "first/2", "")
	cmd := kvCommand(t, nil, "watch", "first/", "-addr", sharedCluster(t), "-from-rev", fmt.Sprint(first.Revision),
		"-count", "2", "-run", `if [ $KV_WATCH_KEY = first/1 ]; then
			(sleep 0.2 & echo $! >orphan)
			setsid -f sh -c 'echo $$ >child; exec sleep 600' >/dev/null 2>&1; `+awaitChild+`
		else
			kill $(cat child) || exit 9
			while [ -e /proc/$(cat child) ] || [ -e /proc/$(cat orphan) ]; do sleep 0.02; done
		fi`)
	unshare, err := exec.LookPath("unshare")
	must(t, err)
	asProcess1 := []string{"unshare", "-rpf", "--mount-proc", "--kill-child"}
	cmd.Path, cmd.Args = unshare, slices.Concat(asProcess1, cmd.Args)
	finish(t, cmd).expect(t, 0)

	// The kernel kills a live orphan when process 1 ends. Only kv sends it SIGTERM before.
	ended := filepath.Join(t.TempDir(), "ended")
	cmd = kvCommand(t, nil, "watch", "first/", "-addr", sharedCluster(t), "-from-rev", fmt.Sprint(first.Revision),
		"-count", "1", "-run", `(sh -c 'trap "echo >$0; exit" TERM; sleep 600 & wait' `+ended+` &)`)
	cmd.Path, cmd.Args = unshare, slices.Concat(asProcess1, cmd.Args)
	finish(t, cmd).expect(t, 1, "kv had to end", "sleep")
	_, err = os.Stat(ended)
	must(t, err)
}

// TestProofReplacedSecuredCluster: the new cluster has another CA, so the holder cannot even learn its ID.
func TestProofReplacedSecuredCluster(t *testing.T) {
	me := newAccount(t)
	n1 := me.bootstrap(t)
	p := startCommand(t, kvCommand(t, me, "lock", "l", "-ttl", "1h", "-run", "echo ready; sleep 600"))
	p.waitWritten(t, "ready")
	n1.kill(t)
	n1.dir = filepath.Join(t.TempDir(), "new")
	n1.start(t, append(n1.environment(), newAccount(t)...), "-bootstrap", "-secure")
	p.ends(t, 1, "lost the lock")
}
