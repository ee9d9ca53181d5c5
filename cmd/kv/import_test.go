//go:build linux

package main

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// BenchmarkImport loads a million keys into a new node: from CSV and JSON Lines in no order, and from a backup. An import
// must take at most 100 MiB, and no longer than the restore. The figures are those of the command's process.
func BenchmarkImport(b *testing.B) {
	const keys = 1_000_000
	dir := b.TempDir()
	create := func(name, header, row string) {
		f, err := os.Create(filepath.Join(dir, name))
		must(b, err)
		w := bufio.NewWriter(f)
		fmt.Fprint(w, header)
		for i := range keys {
			fmt.Fprintf(w, row, i*7919%keys, i) // 7919 is a prime
		}
		must(b, w.Flush())
		must(b, f.Close())
	}
	create("keys.csv", "key,value\n", "user/%07d,value-%094d\n")
	create("keys.jsonl", "", `{"key":"user/%07d","value":"value-%094d"}`+"\n")
	run := func(b *testing.B, m *member, args ...string) (took time.Duration, _ *os.ProcessState) {
		cmd, began := kvCommand(b, nil, append(args, "-addr", m.address())...), time.Now()
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%s", args, err, out)
		}
		return time.Since(began), cmd.ProcessState
	}
	backup := filepath.Join(dir, "keys.kv")
	for _, c := range []struct{ command, file string }{{"import", "keys.csv"}, {"import", "keys.jsonl"}, {"restore", "keys.kv"}} {
		b.Run(c.command+"/"+c.file, func(b *testing.B) {
			m := newMember(b, "n1")
			m.start(b, m.environment(), "-bootstrap")
			m.ready(b)
			if _, err := os.Stat(backup); err != nil && c.command == "restore" {
				b.Skip("the backup is made after an import")
			}
			took, process := run(b, m, c.command, filepath.Join(dir, c.file))
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(took.Seconds(), "s")
			b.ReportMetric((process.UserTime() + process.SystemTime()).Seconds(), "cpu-s")
			b.ReportMetric(float64(process.SysUsage().(*syscall.Rusage).Maxrss)/1024, "peak-MiB")
			if _, err := os.Stat(backup); err != nil {
				run(b, m, "backup", backup, "-timeout", "1m")
			}
		})
	}
}
