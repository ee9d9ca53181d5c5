//go:build unix

package main

import (
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
)

func TestQuestionNamesItsCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	address, _, _ := strings.Cut(sharedCluster(t), ",")
	call(t, "", "repl", address, "-c", "put asked/a 1; put asked/b 2").expect(t, 0)
	x, run, wait := bashWithKV(t, address)
	run("export XDG_CONFIG_HOME=$HOME; kv context add asked " + address + " && kv context use asked")
	wait(0)
	byAddress := "Using the cluster at " + address + "."
	for _, c := range []struct{ line, want string }{
		{"kv remove n3", byAddress},
		{"kv delete asked/ -prefix", byAddress},
		{"kv put asked/c –v", byAddress},
		{"KV_ADDR= kv delete asked/ -prefix -addr " + address, byAddress},
		{"KV_ADDR= kv delete asked/ -prefix -o json", "Using the cluster at " + address},
		{"KV_ADDR= kv delete asked/ -prefix", "Using the context asked"},
		{"kv context add asked " + sharedCluster(t), ""},
	} {
		run(c.line)
		x.Wait(`\[y/N\]`)
		before, after, found := strings.Cut(x.Screen(), c.want)
		if !found || strings.Contains(before+after, "Using the") {
			t.Errorf("%s should name its cluster only by %q:\n%s", c.line, c.want, x.Screen())
		}
		x.Press("n\r")
		wait(1)
	}
	run("kv delete asked/ -prefix -y")
	wait(0)
	if strings.Contains(x.Screen(), "Using the") {
		t.Errorf("the cluster is named without a question:\n%s", x.Screen())
	}
}
