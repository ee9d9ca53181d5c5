package main

import (
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

// TestTypedArguments: what users of other tools type after kv works, or the answer shows the line that does.
func TestTypedArguments(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr, _, _ := strings.Cut(sharedCluster(t), ",")
	port := addr[strings.LastIndex(addr, ":"):]
	helloWorld, keepQuotes := "'hello world'", "single quotes"
	if runtime.GOOS == "windows" {
		helloWorld, keepQuotes = `"hello world"`, "-file FILE"
	}
	for _, c := range []struct {
		stdin, args string
		code        int
		out, err    string
	}{
		{"hi\n", "put arguments/a -addr ADDR", 0, "", ""},
		{"", "put arguments/a -addr ADDR", 2, "", "VALUE is missing"},
		{"no", "put arguments/b yes -addr ADDR", 0, "", ""},
		{"", "--endpoints http://ADDR --prefix get arguments/", 0, "arguments/a\t\"hi\\n\"\narguments/b\tyes\n", ""},
		{"", "-raw -addr PORT GET arguments/b", 0, "yes", ""},
		{"", "--endpoints=ADDR -w json lease grant 60", 0, `"ttl_ms":60000`, ""},
		{"", "lease -addr ADDR grant 60", 0, "", ""},
		{"", "-addr ADDR every -n 2 1ms get arguments/b", 0, "yes\nyes\n", ""},
		{"", "REPL http://ADDR -c leader", 0, "n", ""},
		{"", "get arguments/b -addr https://ADDR", 1, "", "does not use TLS"},
		{"", "set a 1", 2, "", "`kv put KEY VALUE`"},
		{"", "set a 1 EX 5", 2, "", "`kv put KEY VALUE -ttl 5s`"},
		{"", "put k hello world -addr ADDR", 2, "", "\n  kv put k " + helloWorld + " -addr " + addr},
		{"", "put arguments/json {a:1} -addr ADDR", 0, "", keepQuotes},
		{"", "list arguments/* -addr ADDR", 2, "", "\n  kv list arguments/ -addr " + addr},
		{"", "txn -addr ADDR", 2, "", "BLOCK is missing"},
		{"", "-bootstrap", 2, "", "\n  kv node -bootstrap\n"},
		{"", "-join localhost:1 -kv-port 2", 2, "", "\n  kv node -join localhost:1 -kv-port 2\n"},
		{"", "-nodes 5", 2, "", "\n  kv playground -nodes 5\n"},
		{"", "s.kv", 2, "", "\n  kv playground -f s.kv\n"},
		{"", "ADDR", 2, "", "\n  kv repl " + addr + "\n"},
		{"", "playground s.kv", 2, "", "kv playground -f s.kv"},
		{"", "repl s.kv", 2, "", "kv repl -f s.kv"},
		{"", "server", 2, "", "kv node -bootstrap"},
		{"", "-addr ADDR snapshot save f", 2, "", "`kv -addr " + addr + " backup FILE`"},
		{"", "-addr ADDR member list", 2, "", "`kv -addr " + addr + " members`"},
		{"", "-addr ADDR", 0, "playground", ""},
	} {
		r := call(t, c.stdin, strings.Fields(strings.NewReplacer("ADDR", addr, "PORT", port).Replace(c.args))...)
		if r.code != c.code || !strings.Contains(r.out, c.out) || !strings.Contains(r.err, c.err) {
			t.Errorf("kv %s: exit code %d, output %q, errors %q; want %d, %q, %q", c.args, r.code, r.out, r.err, c.code, c.out, c.err)
		}
	}
}
