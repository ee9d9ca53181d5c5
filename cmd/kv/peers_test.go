package main

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kv/node/nodetest/testsched"
)

// awaitProbe waits until a probe at a port has a status and a text.
func awaitProbe(t *testing.T, port int, path string, status int, text string) {
	t.Helper()
	waitFor(t, path+" to say "+text, func() (bool, any) {
		resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
		if err != nil {
			return false, err
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return resp.StatusCode == status && strings.Contains(string(body), text), string(body)
	})
}

func TestPeers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "kv.secret")
	must(t, os.WriteFile(secret, []byte(call(t, "", "secret").out), 0o400))
	n1, n2, probes := newMember(t, "n1"), newMember(t, "n2"), freePort(t)
	env := []string{"KV_PEERS=" + n1.address(), "KV_SECRET_FILE=" + secret, "KV_REJOIN_HINT=rm -r n2"}
	second := append(n2.flags(), "-metrics-addr", fmt.Sprint(":", probes))
	n1.start(t, env, n1.flags()...)
	n2.start(t, env, second...)
	awaitProbe(t, probes, "/readyz", http.StatusServiceUnavailable, "waits for `kv init`")
	awaitProbe(t, probes, "/livez", http.StatusOK, "ok")

	call(t, "", "init", n2.address()).expect(t, 1, "needs -secret")
	kv(t, append(env, "XDG_CONFIG_HOME="+secret), "init", n2.address()).expect(t, 0, "created cluster kv", "not logged in")
	kv(t, nil, "user", "list", "-o", "json", "-credentials", filepath.Join(n1.dir, "member.pem")).expect(t, 0, "[]")
	home := append(env, "XDG_CONFIG_HOME="+t.TempDir())
	kv(t, home, "init", n1.address()).expect(t, 0, "exists already", "logged in as admin")

	kv(t, home, "remove", "n2", "-y").expect(t, 0)
	for range 2 {
		awaitProbe(t, probes, "/readyz", http.StatusServiceUnavailable, "was removed")
		awaitProbe(t, probes, "/livez", http.StatusOK, "ok")
		n2.waitWritten(t, `command="rm -r n2"`)
		n2.signal(t, syscall.SIGTERM)
		if code := n2.wait(t); code != 0 {
			t.Errorf("a removed node with -peers is stopped with exit code %d", code)
		}
		n2.start(t, env, second...)
	}
	n2.kill(t)
	kv(t, n2.environment(), "node").expect(t, 1, "was removed")
	_, err := os.Stat(filepath.Join(n2.dir, "REMOVED"))
	must(t, err)
}

// A script may have variables of these names for a purpose of its own.
func TestFlagsOverridePeers(t *testing.T) {
	t.Setenv("KV_PEERS", "db1,db2")
	t.Setenv("KV_SECRET_FILE", "kv.secret")
	for line, peers := range map[string]int{"-node-id n1": 2, "-bootstrap": 0, "-join db1": 0} {
		n, f := new(nodeFlags), flag.NewFlagSet("node", flag.ContinueOnError)
		n.define(f)
		must(t, f.Parse(strings.Fields(line)))
		must(t, n.readEnvironment(f))
		if len(n.cfg.Peers) != peers || (n.cfg.SecretFile != "") != (peers > 0) {
			t.Errorf("%s: peers %q, secret %q", line, n.cfg.Peers, n.cfg.SecretFile)
		}
	}
}

// The node is held up in reading a file, which is a pipe.
func TestLiveWhileLoading(t *testing.T) {
	t.Parallel()
	pipe := endlessFile(t)
	m, probes := newMember(t, "n1"), freePort(t)
	m.start(t, m.environment(), "-peers", m.address(), "-secret", pipe, "-metrics-addr", fmt.Sprint(":", probes))
	awaitProbe(t, probes, "/livez", http.StatusOK, "ok")
	awaitProbe(t, probes, "/readyz", http.StatusServiceUnavailable, "loading its data")
	awaitProbe(t, probes, "/metrics", http.StatusOK, "go_goroutines")
}
