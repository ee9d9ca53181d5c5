package playground

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"

	"kv/proto/fault"
)

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	testsched.Spread()
	testsched.CollectLess()
	goleak.VerifyTestMain(m)
}

// testTimeout is how long a test waits for a condition.
const testTimeout = 60 * time.Second

// testContext returns a context that ends with the test or after testTimeout.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

// testWriter writes the log of a node to that of the test.
type testWriter struct{ t *testing.T }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Logf("%s", p)
	return len(p), nil
}

// forTest returns a Tune function that sets small segments and the test's network; tune may change single nodes
// further. Timeouts keep their defaults: with shorter ones, a busy machine causes elections that no test expects.
func forTest(t *testing.T, tune func(*node.Config)) func(*node.Config) {
	return func(c *node.Config) {
		c.SegmentBytes, c.Network = 256<<10, testsched.TCP(t).Network
		if tune != nil {
			tune(c)
		}
	}
}

// newCluster starts n nodes on free ports.
func newCluster(t *testing.T, n int, tune func(*node.Config)) *Cluster {
	t.Helper()
	cfg := Config{Nodes: n, Dir: t.TempDir(), FreePorts: true, Tune: forTest(t, tune)}
	if testing.Verbose() {
		cfg.Logger = func(name string) *slog.Logger {
			return slog.New(slog.NewTextHandler(testWriter{t}, nil)).With("node", name)
		}
	}
	c, err := Open(testContext(t), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func info(c *Cluster, name string) NodeInfo {
	n, _ := c.Describe(name)
	return n
}

func isolate(t *testing.T, c *Cluster, name string) {
	t.Helper()
	must(t, c.Break(fault.Fault{Kind: fault.Isolate, Node: name}))
}

// heal ends faults and fails the test if there were none.
func heal(t *testing.T, c *Cluster, nodes ...string) {
	t.Helper()
	if healed, err := c.Heal(nodes...); err != nil || !healed {
		t.Errorf("heal %q: %v, %v", nodes, healed, err)
	}
}

// dial returns a client of some nodes, or of all.
func dial(t *testing.T, c *Cluster, names ...string) *client.Client {
	t.Helper()
	addrs := c.Addresses()
	if len(names) > 0 {
		addrs = nil
		for _, name := range names {
			kv := info(c, name).KVAddress
			addrs = append(addrs, kv)
		}
	}
	network := client.WithDialOptions(testsched.DialOption(t), OpenOnce)
	cl, err := client.Dial(addrs, client.WithTimeout(20*time.Second), network)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return cl
}

// must fails the test on an error.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitFor waits until cond returns true, or fails the test.
func waitFor(t *testing.T, c *Cluster, what string, cond func() bool) {
	t.Helper()
	must(t, c.await(testContext(t), what, cond))
}

// waitLeader waits for a leader other than one, and returns its name.
func waitLeader(t *testing.T, c *Cluster, other string) (leader string) {
	t.Helper()
	waitFor(t, c, "a leader other than "+other, func() bool {
		leader = c.Leader()
		return leader != "" && leader != other
	})
	return leader
}

// put writes a key and repeats the put until it succeeds. The tests write only one value to each such
// key, so a repetition does no harm.
func put(t *testing.T, cl *client.Client, key, value string) {
	t.Helper()
	ctx := testContext(t)
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		_, err := cl.Put(attempt, key, []byte(value))
		cancel()
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("put %s: %v", key, err)
		}
	}
}

func putMany(t *testing.T, cl *client.Client, prefix string, n int) {
	t.Helper()
	for i := range n {
		put(t, cl, fmt.Sprintf("%s%04d", prefix, i), "value of "+prefix)
	}
}

// get reads a key and fails the test if it does not have the value.
func get(t *testing.T, cl *client.Client, key, want string, opts ...client.ReadOption) {
	t.Helper()
	got, err := cl.Get(testContext(t), key, opts...)
	must(t, err)
	if got.KV == nil || string(got.KV.Value) != want {
		t.Fatalf("get %s = %v, want %q", key, got.KV, want)
	}
}

// waitAgree waits until all running nodes have the same state at the same index.
func waitAgree(t *testing.T, c *Cluster) {
	t.Helper()
	last := ""
	err := c.await(testContext(t), "all nodes to agree", func() bool {
		seen := map[string]bool{}
		last = ""
		for _, name := range c.Names() {
			if n := c.Node(name); n != nil {
				hash, applied := n.Hash()
				seen[fmt.Sprintf("%s@%d", hash, applied)] = true
				last += fmt.Sprintf(" %s:%.8s@%d", name, hash, applied)
			}
		}
		return len(seen) == 1
	})
	if err != nil {
		t.Fatalf("%v; last seen:%s", err, last)
	}
}

// others returns all names but one.
func others(c *Cluster, name string) []string {
	var rest []string
	for _, n := range c.Names() {
		if n != name {
			rest = append(rest, n)
		}
	}
	return rest
}
