//go:build linux

package main

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"kv/client"
)

// BenchmarkCopy copies a million keys in 1,000 folders, and compares the two prefixes. Each command must take at most
// 100 MiB. The figures are those of the command's process.
func BenchmarkCopy(b *testing.B) {
	const keys, perTxn = 1_000_000, 125
	m := newMember(b, "n1")
	m.start(b, m.environment(), "-bootstrap")
	m.ready(b)
	c, err := client.Dial([]string{m.address()}, client.WithTimeout(time.Minute))
	must(b, err)
	defer c.Close()
	for i := 0; i < keys; {
		var txn client.Txn
		for ; len(txn.Then) < perTxn; i++ {
			txn.Then = append(txn.Then, client.OpPut(fmt.Sprintf("a/%03d/%03d", i/1000, i%1000), fmt.Appendf(nil, "value-%094d", i)))
		}
		must(b, errOf(c.Txn(b.Context(), txn)))
	}
	for _, command := range []string{"copy", "compare"} {
		cmd, began := kvCommand(b, nil, command, "a/", "b/", "-prefix", "-timeout", "1m", "-addr", m.address()), time.Now()
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%s", command, err, out)
		}
		peak := float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) / 1024
		b.ReportMetric(time.Since(began).Seconds(), command+"-s")
		b.ReportMetric(peak, command+"-MiB")
		if peak > 100 {
			b.Errorf("%s took %.0f MiB", command, peak)
		}
	}
	b.ReportMetric(0, "ns/op")
}
