//go:build unix

package backup_test

import (
	"bytes"
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
)

// cpu returns the processor time that f takes in the whole process: in the client and in the node.
func cpu(f func()) float64 {
	now := func() time.Duration {
		var u syscall.Rusage
		must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	runtime.GC()
	began := now()
	f()
	return (now() - began).Seconds()
}

// BenchmarkFullAgainstPlain saves a million keys and restores them, both ways. A full backup and its restore may each take
// 1.5 times the processor time of a plain one.
func BenchmarkFullAgainstPlain(b *testing.B) {
	const keys, most = 1_000_000, 1.5
	ctx, value := b.Context(), bytes.Repeat([]byte("v"), 100)
	source := startPeers(b, 1, "", untuned)
	must(0, source.init(nil))
	c := source.dial()
	for i := 0; i < keys; {
		var t client.Txn
		for ; len(t.Then) < 125; i++ {
			t.Then = append(t.Then, client.OpPut(fmt.Sprintf("key/%07d", i), value))
		}
		must(c.Txn(ctx, t))
	}
	restore := func(load func(*peers)) float64 {
		p := startPeers(b, 1, "", untuned)
		defer p.kill()
		took := cpu(func() { load(p) })
		if s := must(p.dial().Status(ctx, "")); s.Keys != keys {
			b.Fatalf("%d keys are restored", s.Keys)
		}
		return took
	}
	for b.Loop() {
		var plain, full []byte
		savePlain, saveFull := cpu(func() { plain = saved(b, c, false) }), cpu(func() { full = saved(b, c, true) })
		loadPlain := restore(func(p *peers) {
			must(0, p.init(nil))
			to := backup.Of(p.dial())
			plan := must(backup.NewPlan(ctx, to, bytes.NewReader(plain), nil))
			defer plan.Close()
			must(plan.Apply(ctx, to, nil))
		})
		loadFull := restore(func(p *peers) {
			must(backup.Verify(bytes.NewReader(full))) // as `kv init -from` does
			must(0, p.init(full))
		})
		for name, seconds := range map[string]float64{"backup": savePlain, "full-backup": saveFull, "restore": loadPlain, "init-from": loadFull} {
			b.ReportMetric(seconds, name+"-cpu-s")
		}
		if saveFull > most*savePlain || loadFull > most*loadPlain {
			b.Errorf("the full backup takes %.2f times the time of a plain one, and its restore %.2f times", saveFull/savePlain, loadFull/loadPlain)
		}
	}
}
