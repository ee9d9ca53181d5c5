package node_test

import (
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"weak"

	"kv/node"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// The leader and the followers free a large compaction although no request follows it.
func TestIdleMembersFreeTheirHistory(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const txns, puts = 100, 128 // with their deletions, six times what one request frees
		ctx := testContext(t)
		c := newCluster(ctx, t, nil)
		leader := c.Node(c.Leader())
		var last []byte
		for i := range txns {
			txn := new(kvv1.TxnRequest)
			for j := range puts {
				last = fmt.Appendf(nil, "%03d/%03d", i, j)
				txn.Success = append(txn.Success, &kvv1.RequestOp{Request: &kvv1.RequestOp_Put{Put: &kvv1.PutRequest{Key: last}}})
			}
			if _, err := api(t, leader).Txn(ctx, txn); err != nil {
				t.Fatal(err)
			}
		}
		freedLast := make(map[string]weak.Pointer[fsm.Item])
		for _, name := range c.Names() {
			m := c.Node(name).StateMachine()
			await(ctx, t, "the keys on "+name, func() bool { return m.Stats().Keys == txns*puts })
			item, _, _ := m.Get(last)
			freedLast[name] = weak.Make(item)
		}

		if _, err := api(t, leader).Delete(ctx, &kvv1.DeleteRequest{Range: &kvv1.Range{From: []byte("0")}}); err != nil {
			t.Fatal(err)
		}
		put, err := api(t, leader).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
		if err != nil {
			t.Fatal(err)
		}
		revision := put.GetHeader().GetRevision()
		if _, err := api(t, leader).Compact(ctx, &kvv1.CompactRequest{Revision: revision}); err != nil {
			t.Fatal(err)
		}
		for _, name := range c.Names() {
			await(ctx, t, "the compaction on "+name, func() bool { return c.Node(name).StateMachine().Stats().Oldest == revision })
		}
		synctest.Wait()
		runtime.GC()
		for name, item := range freedLast {
			if item.Value() != nil {
				t.Errorf("%s still has a compacted version in memory", name)
			}
		}
	})
}

// memoryLog keeps the lines of a log that apply the sizing rule.
type memoryLog struct {
	mu    sync.Mutex
	lines string
}

func (l *memoryLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(string(line), "needed-mib") {
		l.lines += string(line)
	}
	return len(line), nil
}

// A node starts with any memory. It warns if its store does not fit, and only informs if the bounds do not.
func TestSizingRule(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for _, c := range []struct {
		memory, requests int // MiB
		level, figures   string
	}{
		{399, 0, "WARN", "needed-mib=400 available-mib=399 needed-under-overload-mib=2864"},
		{400, 0, "INFO", "needed-mib=400 available-mib=400 needed-under-overload-mib=2864"},
		{2864, 0, "", ""},
		{2864, 512, "INFO", "needed-mib=400 available-mib=2864 needed-under-overload-mib=3408"},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			log := new(memoryLog)
			openNode(testContext(t), t, func(cfg *node.Config) {
				cfg.QuotaBytes, cfg.HistoryBytes = 100*mib, 50*mib
				cfg.MemoryBytes, cfg.Bounds.Bytes = uint64(c.memory)*mib, c.requests*mib
				cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
			})
			synctest.Wait()
			log.mu.Lock()
			defer log.mu.Unlock()
			once := strings.Count(log.lines, "\n") == 1 && strings.Contains(log.lines, "level="+c.level) && strings.Contains(log.lines, c.figures)
			if c.level == "" && log.lines != "" || c.level != "" && !once {
				t.Errorf("with %d MiB the log has %q, want %s %s", c.memory, log.lines, c.level, c.figures)
			}
		})
	}
}
