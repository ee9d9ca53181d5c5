package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// This file tests with real processes that a command reaches the cluster that its user has named. The table of all
// sources is in package target.

// TestOpenNodeAtTheAddressOfALogin: another configuration directory stands for another user.
func TestOpenNodeAtTheAddressOfALogin(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me, stranger := newAccount(t), newAccount(t)
	secured := me.bootstrap(t)
	secured.kill(t)
	startOpen := func(by account) *member {
		m := &member{name: "open", dir: t.TempDir(), kv: secured.kv, raft: secured.raft}
		m.start(t, append(m.environment(), by...), "-bootstrap")
		return m
	}
	plain := "http://" + secured.address()

	theirs := startOpen(stranger)
	me.kv(t, "put db/password x -timeout 1m").expect(t, 2, "may be another user's", plain)
	bySecret := newAccount(t).with("KV_SECRET_FILE=kv.secret")
	bySecret.kv(t, "put db/password x -addr", secured.address()).expect(t, 2, "KV_SECRET_FILE", plain)
	me.with("KV_ADDR="+plain).prints(t, "0", "list -count -timeout 1m")
	me.kv(t, "version").expect(t, 0)
	theirs.kill(t)

	mine := startOpen(me)
	me.kv(t, "put color blue -timeout 1m").expect(t, 0)
	mine.kill(t) // which leaves the file of its mark behind

	startOpen(stranger)
	me.kv(t, "put db/password x -timeout 1m").expect(t, 2, "may be another user's")
}

func TestOwnPlaygroundBesideASecret(t *testing.T) {
	t.Parallel()
	me := newAccount(t).with("KV_SECRET_FILE=kv.secret").with("KV_CONTEXT=prod")
	p := startCommand(t, kvCommand(t, me, "playground", "-serve", "-nodes", "1"))
	p.waitWritten(t, "KV_CONTEXT=")
	served := slices.Concat(me, strings.Fields(p.text()))
	served.kv(t, "put color blue -timeout 1m").expect(t, 0)
	served.kv(t, "context add other 127.0.0.1:1").expect(t, 0)
	append(served, "KV_SECRET_FILE=").kv(t, "kill n1 -context other").expect(t, 1, "not at 127.0.0.1:1")
}

func TestRestoredClusterBesideTheOriginal(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me, dir := newAccount(t), t.TempDir()
	secret, full := filepath.Join(dir, "kv.secret"), filepath.Join(dir, "full.kv")
	must(t, os.WriteFile(secret, []byte(me.kv(t, "secret").out), 0o600))
	prod, drill := newMember(t, "prod"), newMember(t, "drill")
	for _, m := range []*member{prod, drill} {
		m.start(t, m.environment(), "-peers", m.address(), "-secret", secret)
	}
	me.kv(t, "init", prod.address(), "-secret", secret).expect(t, 0, "You are logged in")
	me.kv(t, "put cluster prod").expect(t, 0)
	me.kv(t, "backup -full", full).expect(t, 0)

	me.kv(t, "init", drill.address(), "-secret", secret, "-from", full).expect(t, 0, "You are logged in")
	me.kv(t, "put cluster drill").expect(t, 0)
	me.prints(t, "prod", "get cluster -context admin@"+prod.address())

	overridden := me.with("KV_ADDR=" + drill.address())
	r := overridden.kv(t, "init", prod.address(), "-secret", secret)
	r.expect(t, 0, "KV_ADDR comes first", "-context admin@"+prod.address())
	if strings.Contains(r.out, "logged in") {
		t.Errorf("the answer claims a login: %s", r.out)
	}
	me.kv(t, "context add drill", drill.address()).expect(t, 0)
	me.kv(t, "init -o json", prod.address(), "-secret", secret).expect(t, 0, `"created":false`, `"logged_in":true`)
	me.prints(t, "prod", "get cluster")
}

// TestFirstContextBesideALogin: whoever adds a context may mean either cluster for the next command.
func TestFirstContextBesideALogin(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	me := newAccount(t)
	secured := me.bootstrap(t)
	lab, _ := oneNode(t)
	for range 2 {
		me.kv(t, "context add lab", lab).expect(t, 0, "kv context use lab")
		me.kv(t, "put cluster unknown").expect(t, 2, "kv context use lab", "kv context use -")
	}
	me.kv(t, "put cluster lab -context lab -timeout 1m").expect(t, 0)
	me.kv(t, "context use -").expect(t, 0)
	me.prints(t, "admin", "whoami -timeout 1m")
	me.kv(t, "context add same", secured.address()).expect(t, 0)
	me.prints(t, "admin", "whoami -timeout 1m")
	me.kv(t, "context use lab").expect(t, 0)
	me.prints(t, "lab", "get cluster -timeout 1m")
	me.kv(t, "context list -o json").expect(t, 0, `"name":"lab","used":true`)
	me.kv(t, "context use admin@"+secured.address()).expect(t, 0)
	me.kv(t, "context list -o json").expect(t, 0, `"name":"lab","used":false`)
}

// TestEmptyHost: kv.service passes an empty -host if HOST is not set.
func TestEmptyHost(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	kv(t, m.environment(), "node", "-host", "", "-bootstrap").expect(t, 2, "-host is empty")
	m.start(t, m.environment(), "-host", "", "-host", "127.0.0.1", "-bootstrap")
	kv(t, nil, "put", "color", "blue", "-addr", m.address(), "-timeout", "1m").expect(t, 0)
	m.kill(t)
	m.start(t, m.environment(), "-host", "")
	kv(t, nil, "get", "color", "-addr", m.address(), "-timeout", "1m").expect(t, 0, "blue")
}

func TestRepeatedAddressOfAStoppedMember(t *testing.T) {
	t.Parallel()
	running, _ := oneNode(t)
	list := "127.0.0.1:1," + running
	call(t, "", "put", "a", "1", "-addr", "127.0.0.1:1", "-addr", running).expect(t, 2, "-addr "+list)
	call(t, "", "put", "a", "1", "-addr", list, "-timeout", "1m").expect(t, 0)
}

func TestFlagsOfALineEndWithIt(t *testing.T) {
	t.Parallel()
	first, _ := oneNode(t)
	second, _ := oneNode(t)
	file := filepath.Join(t.TempDir(), "two.kv")
	text := "put cluster second -addr " + second + "\nput cluster first\nexpect get cluster -addr " + second +
		" == second\nexpect get cluster == first\n"
	must(t, os.WriteFile(file, []byte(text), 0o600))
	call(t, "", "source", file, "-addr", first).expect(t, 0)
}
