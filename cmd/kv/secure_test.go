package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"kv/internal/pki"
	"kv/node/auth"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/shelltest/ptytest"
)

// account is the environment of a person, with a configuration directory for logins.
type account []string

func newAccount(t *testing.T) account { return account{"XDG_CONFIG_HOME=" + t.TempDir()} }

// config returns the configuration directory.
func (a account) config() string { return strings.TrimPrefix(a[len(a)-1], "XDG_CONFIG_HOME=") }

func (a account) with(variable string) account { return append(account{variable}, a...) }

// withKV returns the account with a PATH in which `kv` is this program.
func (a account) withKV(t *testing.T) account { return a.with(ptytest.PathWith(t, "kv")) }

// kv runs a process with the words of line, and more arguments that may have spaces.
func (a account) kv(t *testing.T, line string, more ...string) result {
	t.Helper()
	return kv(t, a, append(strings.Fields(line), more...)...)
}

// prints fails the test unless a command succeeds with exactly this output.
func (a account) prints(t *testing.T, want, line string, more ...string) {
	t.Helper()
	if r := a.kv(t, line, more...); r.code != 0 || strings.TrimSpace(r.out) != want {
		t.Errorf("kv %s %q = %+v, want %q", line, more, r, want)
	}
}

// bootstrap creates a secured cluster.
func (a account) bootstrap(t *testing.T, flags ...string) *member {
	t.Helper()
	m := newMember(t, "n1")
	m.start(t, append(m.environment(), a...), append(flags, "-bootstrap", "-secure")...)
	m.ready(t)
	return m
}

// suggested returns the arguments of the command with a token that a text suggests, with the token as a flag.
func suggested(t *testing.T, text string) string {
	t.Helper()
	if match := regexp.MustCompile(`(?m)^KV_TOKEN=(\S+) kv (.*)$`).FindStringSubmatch(text); match != nil {
		return match[2] + " -token " + match[1]
	}
	match := regexp.MustCompile(`(?m)^kv (.* -token \S+)$`).FindStringSubmatch(text)
	if match == nil || runtime.GOOS != "windows" {
		t.Fatalf("no command that keeps its token from other users in %q", text)
	}
	return match[1]
}

// tokenCommand returns the arguments of the `kv token` that the log of a founder suggests.
func (m *member) tokenCommand(t *testing.T) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^  kv (token .*)$`).FindStringSubmatch(m.text())
	if match == nil {
		t.Fatalf("no kv token in %q", m.text())
	}
	return match[1]
}

// TestSecuredCluster runs the lines of "Several machines" in docs/operate/node.md, and copies the lines that kv prints.
func TestSecuredCluster(t *testing.T) {
	t.Parallel()
	admin, alice, program := newAccount(t), newAccount(t), newAccount(t)
	n1, n2 := admin.bootstrap(t, steadyLeader), newMember(t, "n2")
	join := strings.Replace(suggested(t, admin.kv(t, n1.tokenCommand(t)).out), "-host HOST", "-host 127.0.0.1", 1)
	n2.start(t, n2.environment(), append(strings.Fields(join)[1:], steadyLeader)...)
	n2.waitWritten(t, "n2 is a member")
	login := suggested(t, admin.kv(t, "user add alice -read shared/ -write app/ -o table").out)
	if runtime.GOOS != "windows" { // which has no ulimit
		full := kvCommand(t, alice, strings.Fields(login)...) // as on a full disk
		full.Path, full.Args = "/bin/sh", append([]string{"sh", "-c", `ulimit -f 0; exec "$@"`, "sh"}, full.Args...)
		finish(t, full).expect(t, 1, "the token was not used")
	}
	alice.kv(t, login).expect(t, 0, "logged in as alice")
	file := filepath.Join(t.TempDir(), "billing.pem")
	admin.kv(t, "user add billing -write billing/ -out", file).expect(t, 0)

	info, err := os.Stat(file)
	must(t, err)
	if info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" { // which has no modes
		t.Errorf("the credentials have the mode %s", info.Mode())
	}
	alice.kv(t, "put app/a 1 -addr", n2.address()).expect(t, 0)
	alice.kv(t, "get app/a").expect(t, 1, "may not read")
	alice.kv(t, "token").expect(t, 1, "admin")
	program.kv(t, "put billing/a 1 -credentials", file).expect(t, 0)
	program.kv(t, "get app/a -addr", n1.address()).expect(t, 1, "kv login")

	// The founder's login learns the address of n2.
	admin.kv(t, "members").expect(t, 0)
	logins, _ := filepath.Glob(filepath.Join(admin.config(), "kv", "credentials", "*.pem"))
	if c, err := pki.ReadCredentials(logins[0]); err != nil || len(c.Addresses) != 2 {
		t.Errorf("the login does not have two addresses: %v", err)
	}

	// A token works once.
	program.kv(t, login).expect(t, 1, "token")
	program.kv(t, join, newMember(t, "n3").flags()...).expect(t, 1, "token")
}

func TestUserCommands(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin := newAccount(t)
	n1 := admin.bootstrap(t)
	file := filepath.Join(t.TempDir(), "bob.pem")
	bob := admin.with("KV_CREDENTIALS=" + file)
	admin.kv(t, "user add bob -write old/").expect(t, 0, "kvu1.")
	admin.kv(t, "user add bob").expect(t, 1, "already exists")
	admin.kv(t, "token bob -out", file).expect(t, 0)
	admin.kv(t, "user add eve -out", file).expect(t, 1, "exists")
	admin.kv(t, "token eve").expect(t, print.ExitNotFound)
	admin.kv(t, "token", "").expect(t, 2, "USER is missing")
	admin.kv(t, "token").expect(t, 0, "kvm1.")
	admin.prints(t, "words\nbob", "completion tab user set b")

	for _, verb := range []string{"add eve", "set bob"} {
		admin.kv(t, "user "+verb+" -read a/ -write", "").expect(t, 2, "write all keys", "add -y")
	}
	admin.kv(t, "user list").expect(t, 0, "old/")
	admin.prints(t, `{"name":"bob","done":"set","grants":[{"allows":"read","prefix":""}]}`,
		"user set bob -y -o json -read", "")

	admin.kv(t, "user set bob -read bench/ -write bench/").expect(t, 0)
	admin.kv(t, "user list").expect(t, 0, "admin", "bob", "bench/")
	bob.kv(t, "put old/a 1").expect(t, 1, "may not write")
	bob.prints(t, "n1", "whoami -credentials", filepath.Join(n1.dir, "member.pem"))
	bob.kv(t, "whoami -ca").expect(t, 0, "BEGIN CERTIFICATE")
	admin.prints(t, "bob", "repl -c whoami -credentials", file)
	newAccount(t).kv(t, "bench -clients 1 -keys 2 -preload -warmup 1ms -duration 50ms -credentials", file).expect(t, 0)
	admin.prints(t, "2", "repl -c", "list bench/ -count")

	admin.kv(t, "user remove bob -y").expect(t, 0)
	bob.kv(t, "whoami").expect(t, 1, "removed")
}

func TestSeveralLogins(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me := newAccount(t)
	first := me.bootstrap(t)
	me.kv(t, "put cluster first").expect(t, 0)
	second := me.bootstrap(t)
	me.kv(t, "put cluster second").expect(t, 0)
	me.prints(t, "first", "get cluster -addr", first.address())
	me.with("KV_ADDR="+first.address()).prints(t, "first", "get cluster")
	me.kv(t, "put logins/open 1 -addr", sharedCluster(t)).expect(t, 0)

	token := strings.TrimSpace(me.kv(t, "user add ann -addr", first.address()).out)
	me.with("KV_TOKEN="+token).kv(t, "login", first.address()).expect(t, 0)
	me.prints(t, "ann", "whoami")
	me.prints(t, "admin", "whoami -addr", second.address())

	me.kv(t, "logout").expect(t, 0, "You are now admin at "+second.address())
	me.prints(t, "second", "get cluster")
	me.kv(t, "logout").expect(t, 0)
	me.kv(t, "get cluster -addr", second.address()).expect(t, 1, "kv login")
	me.kv(t, "logout").expect(t, 0)
	me.kv(t, "logout").expect(t, 1, "not logged in")
}

// The test has the node's port at first, and hangs up on the handshake by which kv looks for a login.
func TestCommandBeforeItsNodeUsesTheLogin(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me := newAccount(t)
	n1 := me.bootstrap(t)
	n1.kill(t)

	l, err := net.Listen("tcp", n1.address())
	must(t, err)
	defer l.Close()
	wait := launch(t, kvCommand(t, me, "put", "color", "blue", "-timeout", "1m"))
	must(t, l.(*net.TCPListener).SetDeadline(time.Now().Add(mostWait)))
	handshake, err := l.Accept()
	must(t, err)
	must(t, l.Close())
	must(t, handshake.Close())
	n1.start(t, nil)

	wait().expect(t, 0)
	me.prints(t, "blue", "get color -timeout 1m")
}

// TestBootstrapBehindPortMapping advertises an address that the node's own machine cannot reach.
func TestBootstrapBehindPortMapping(t *testing.T) {
	t.Parallel()
	admin, outside := newAccount(t), fmt.Sprint("127.0.0.1:", freePort(t))
	n1 := admin.bootstrap(t, "-advertise", outside)
	admin.kv(t, n1.tokenCommand(t)).expect(t, 0, "-join "+outside)
}

func TestOpenNodeStaysOnLoopback(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	kv(t, m.environment(), "node", "-host", "0.0.0.0").expect(t, 1, "-token")
	m.start(t, m.environment(), "-bootstrap")
	m.ready(t)
	m.kill(t)
	kv(t, m.environment(), "node", "-host", "0.0.0.0").expect(t, 1, "only on loopback")
}

func TestCommandWarnsOfAFailedRenewal(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	admin, file := newAccount(t), filepath.Join(t.TempDir(), "bob.pem")
	n1 := admin.bootstrap(t)
	admin.kv(t, "user add bob -admin -out", file).expect(t, 0)
	bob, err := pki.ReadCredentials(file)
	must(t, err)
	data, err := os.ReadFile(filepath.Join(n1.dir, auth.CAFile))
	must(t, err)
	ca, err := auth.ParseCA(data)
	must(t, err)
	subject := auth.Subject{Identity: bob.Identity(), Key: bob.Key.Public(), Lifetime: 300 * day, Renewable: true}
	bob.Chain[0], err = ca.Issue(subject, time.Now().Add(-101*day))
	must(t, err)
	must(t, bob.Write(file, time.Now()))
	waitFor(t, "a renewal within its second", func() (bool, any) {
		r := admin.kv(t, "put k v -credentials", file)
		return r.code == 0 && strings.Contains(r.err, "were not renewed") && strings.Contains(r.err, "expires before the old one"), r
	})
}
