package node_test

import (
	"strings"
	"testing"

	"kv/node"
)

func TestExtraHostsInCertificate(t *testing.T) {
	t.Parallel()
	ctx, dir := testContext(t), t.TempDir()
	for _, start := range []struct {
		given []string
		valid bool
	}{{[]string{"lb.example.com", "*.kv.svc", "192.0.2.7"}, true}, {nil, true}, {[]string{}, false}, {nil, false}} {
		n := openSecured(ctx, t, func(cfg *node.Config) { cfg.DataDir, cfg.ExtraHosts = dir, start.given })
		for _, host := range []string{"lb.example.com", "kv-0.kv.svc", "192.0.2.7"} {
			if err := tlsOf(t, n).Certificates[0].Leaf.VerifyHostname(host); (err == nil) != start.valid {
				t.Errorf("started with %#v: %s: %v", start.given, host, err)
			}
		}
		n.Kill()
	}
	for _, host := range []string{"lb:8080", "https://lb", "", "a b", "*", "bücher.example"} {
		if _, err := node.Open(node.Config{DataDir: dir, ExtraHosts: []string{host}}); err == nil || !strings.Contains(err.Error(), "-extra-hosts") {
			t.Errorf("%q: %v", host, err)
		}
	}
}
