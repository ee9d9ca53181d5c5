package main

import (
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// A typed single command says for whom it is waiting, but not while its program has the terminal. In a pipe it
// prints the error of the client.
func TestSingleCommandWaits(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	trio := newTrio(t)
	leader := waitLeader(t, trio...)
	env := []string{"KV_ADDR=" + leader.address()}
	if runtime.GOOS != "windows" { // where lock runs no program
		locked := open(t, env, "lock", "job", "-ttl", "3m", "-run", "echo running; read answer")
		locked.Wait(`^running$`)
		defer func() {
			if screen := locked.Screen(); screen != "running" {
				t.Errorf("the program's terminal shows:\n%s", screen)
			}
		}()
	}

	var names []string
	for _, m := range others(trio, leader) {
		m.kill(t)
		names = append(names, m.name)
	}
	expectWaitingLine(t, leader.address(), strings.Join(names, " or "))

	x := open(t, env, "get", "a")
	kv(t, env, "get", "a").expect(t, 5, "error: the cluster has no leader")
	x.Wait(`^error: no majority: ` + strings.Join(names, " and ") + ` refuse connections$`)
	if code := x.Exit(); code != 5 {
		t.Errorf("exit code %d", code)
	}
}

// A watch in the background does not follow the shell to another cluster.
func TestWatchEndsWithItsCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	other := newMember(t, "other")
	other.start(t, other.environment(), "-bootstrap")
	other.ready(t)
	x := open(t, nil, "repl", sharedCluster(t))
	x.Press("watch ends/\r")
	x.Wait(`^\[watch ends/\] .*>$`)
	x.Press("context use " + other.address() + "\r")
	x.Wait("^`watch ends/` has ended, because the shell has switched to another cluster.\nkv@.* other")
}
