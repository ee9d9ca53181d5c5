package main

import (
	"path/filepath"
	"testing"

	"kv/node/nodetest/testsched"
)

// TestBrowseWithinGrants: tree, find and Tab show what a user may read, and list names it.
func TestBrowseWithinGrants(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin := newAccount(t)
	admin.bootstrap(t)
	file := filepath.Join(t.TempDir(), "bob.pem")
	bob := admin.with("KV_CREDENTIALS=" + file)
	admin.kv(t, "user add bob -read app/a -read app/a/x -read app/c/ -read shared/ -out", file).expect(t, 0)
	admin.kv(t, "txn", "put app/a/x 1; put app/b/x 1; put app/c/x 1; put secret 1; put shared/x 1").expect(t, 0)

	bob.prints(t, "app/\t2\nshared/\t1", "tree")
	bob.prints(t, "app/a/x\t1\napp/c/x\t1", "find app/* -value 1")
	bob.kv(t, "find x").expect(t, 0, "only what you may read: app/a, app/c/ and shared/")
	bob.kv(t, "tree secret").expect(t, 1, "may not read")
	bob.kv(t, "repl -o table -c list").expect(t, 1, "may not read", "begin with app/a, app/c/ and shared/")
	bob.kv(t, "repl -o table -c", "compare -rev 1").expect(t, 7, "may not read", "begin with app/a, app/c/ and shared/")
	bob.prints(t, "words\napp/a/\napp/c/", "completion tab get app/")
}
