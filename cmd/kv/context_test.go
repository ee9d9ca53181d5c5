package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"kv/node/nodetest/testsched"
)

func TestContexts(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address, dead := sharedCluster(t), fmt.Sprintf("127.0.0.1:%d", freePort(t))
	a := newAccount(t).with("HOME=" + t.TempDir()) // which has the contexts on macOS
	a.prints(t, "OK  one is added", "context add one "+address)
	a.prints(t, `{"name":"two","done":"added"}`, "context add two -o json "+address)
	a.kv(t, "put context/a 1").expect(t, 0)
	a.kv(t, "-context two get context/a").expect(t, 0, `"value":"1"`)
	a.with("KV_CONTEXT=two").kv(t, "repl -c", "get context/a").expect(t, 0, `"value":"1"`)
	a.with("KV_CONTEXT=two").with("KV_ADDR="+address).kv(t, "get context/a").expect(t, 0, `"value":"1"`)
	a.with("KV_CONTEXT=two").with("KV_ADDR="+dead).kv(t, "get context/a").expect(t, 2, "two clusters")
	a.kv(t, "get context/a -context three").expect(t, 3, `there is no context "three"`)
	a.kv(t, "context add no/name "+address).expect(t, 2, "is not a name")
	a.kv(t, "context list -o jsonl").expect(t, 0, `{"name":"one","used":true,"addresses":["127.0.0.1:`, `"tls":false,"ca":null,`)
	lines := "context use one; get context/a; context use " + address + "; expect get context/a == 1"
	a.kv(t, "repl "+dead+" -c", lines).expect(t, 0, "voters are up.\n1\n")
	a.kv(t, "repl -k -c", "context use three; get context/a").expect(t, 3, "1\n")
	a.kv(t, "context remove one").expect(t, 0)
	a.kv(t, "context show").expect(t, 2, "no context is in use")
	a.kv(t, "help repl").expect(t, 0, "-context")
}

func TestTLSFlags(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin, other := newAccount(t), newAccount(t)
	address, file := admin.bootstrap(t).address(), filepath.Join(t.TempDir(), "app.pem")
	admin.kv(t, "user add app -read a -write a -out", file).expect(t, 0)
	flags := fmt.Sprintf("-addr %s -cacert %s -cert %[2]s -key %[2]s", address, file)
	other.kv(t, "put a 1 "+flags).expect(t, 0)

	// No flag gives a server name or a prompt, but stored contexts have them.
	dir := filepath.Join(other.config(), "kv")
	saved := fmt.Sprintf(`{"addresses": [%q], "ca": %q, "cert": %[2]q, "key": %[2]q, "prompt": "> "`, address, file)
	text := `{"contexts": {"right": ` + saved + `}, "wrong": ` + saved + `, "server_name": "wrong.example"}}}`
	must(t, os.MkdirAll(dir, 0o700))
	must(t, os.WriteFile(filepath.Join(dir, "contexts.json"), []byte(text), 0o600))
	other.prints(t, "1", "get a -context right")
	other.kv(t, "get a -context wrong").expect(t, 1, "wrong.example")

	other.kv(t, "get a -addr "+address+" -cert "+file).expect(t, 1, "needs its key")
	other.kv(t, "get a -credentials "+file+" "+flags).expect(t, 2, "not both")
}
