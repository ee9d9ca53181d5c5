//go:build slow

package metrics

import (
	"fmt"
	"strings"
	"testing"

	"kv/node"
	"kv/node/nodetest/testsched"
)

// A first join and a restart are no replacements. A return with an empty directory is one.
func TestReplacements(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		peers, network := []string{"127.0.0.1:8081", "127.0.0.1:8082", "127.0.0.1:8083"}, testsched.TCP(t).Network
		start := func(i int, dir string) *node.Node {
			n, err := node.Open(node.Config{
				Name: fmt.Sprint("n", i), DataDir: dir, KVPort: 8080 + i, RaftPort: 9090 + i,
				Peers: peers, Network: network,
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(n.Kill)
			return n
		}
		dir := t.TempDir()
		leader, second, third := start(1, t.TempDir()), start(2, t.TempDir()), start(3, dir)
		if _, err := (node.Init{Addresses: peers, Network: network}).Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		awaitReady(t, second)
		awaitReady(t, third)

		for _, restart := range []struct{ dir, want string }{{dir, "0"}, {t.TempDir(), "1"}} {
			third.Kill()
			third = start(3, restart.dir)
			awaitReady(t, third)
			line := "\nkv_member_replacements_total " + restart.want + "\n"
			if _, page := fetch(t, leader, "/metrics"); !strings.Contains(page, line) {
				t.Errorf("no %q in\n%s", line, page)
			}
		}
	})
}
