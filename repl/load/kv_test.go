//go:build slow

package load_test

import (
	"context"
	"testing"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/check"
	"kv/repl/load"
)

// The history of a load with all kinds of operations on a real cluster is linearizable.
func TestHistory(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, err := playground.Open(ctx, playground.Config{FreePorts: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	c, err := client.Dial(cluster.Addresses())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	cfg := load.Config{KV: []*client.Client{c}, Clients: 8, Keys: 5, Prefix: "load/", Rate: 1000, History: check.NewHistory(0)}
	if cfg.Mix, err = load.ParseMix("put=20,get=20,cas=20,txn=30,delete=5,list=5"); err != nil {
		t.Fatal(err)
	}
	l, err := load.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	live := l.Progress()
	for ; (live.Done < 500 || live.Rate == 0) && ctx.Err() == nil; live = l.Progress() {
		time.Sleep(10 * time.Millisecond)
	}
	if live.Rate <= 0 || live.LongestWriteGap <= 0 || live.Sparkline() == "" {
		t.Errorf("after %d operations: %+v", live.Done, live)
	}
	r := l.Stop()
	for kind, s := range r.Kinds {
		if s.OK == 0 {
			t.Errorf("%s: %+v", kind, s)
		}
	}
	for _, e := range r.Errors {
		if e.Reason != "TIMEOUT" { // of a busy machine
			t.Errorf("%+v", e)
		}
	}
	if r.Interrupted || r.Kinds["cas"].Missed == r.Kinds["cas"].OK || r.Kinds["txn"].Missed == r.Kinds["txn"].OK {
		t.Errorf("no condition ever held: %+v", r)
	}
	v := cfg.History.Check()
	if !v.Linearizable || v.Operations < 500 {
		t.Errorf("%d operations: %s", v.Operations, v.Reason)
	}
}
