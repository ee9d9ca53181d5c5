package main

import (
	"runtime"
	"testing"

	"kv/client/etcdtest"
	"kv/repl/shelltest/ptytest"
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
	env := []string{"HOME=" + t.TempDir(), ptytest.PathWith(t, "write-blue"), "VISUAL=write-blue"}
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

// The password reaches a program under a lock, and kv asks for it on a terminal.
func TestPasswordsOfProgramsAndPeopleOnEtcd(t *testing.T) {
	t.Parallel()
	address := etcdWithPasswords(t)
	if runtime.GOOS != "windows" { // where lock runs no program
		line := "lock l -user root:pass:root -timeout 1m -addr " + address + " -run"
		newAccount(t).withKV(t).prints(t, "2", line, "kv get secret -timeout 1m")
	}

	x := ptytest.Start(t, kvCommand(t, nil, "get", "secret", "-addr", address, "-user", "root", "-timeout", "1m"), 100)
	x.Wait(`Password:`)
	x.Press("pass:root\r")
	if code := x.Exit(); code != 0 {
		t.Errorf("with a typed password, the exit code is %d:\n%s", code, x.Screen())
	}
}
