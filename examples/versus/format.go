package main

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// write writes the results. The tables are Markdown with aligned columns, for a terminal and for a README.
func (r *results) write(w io.Writer) error {
	out := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
	fmt.Fprintln(out, strings.Join(r.head(), "\n"))
	for _, t := range r.tables() {
		fmt.Fprintln(out)
		rule := slices.Repeat([]string{"---"}, len(t.titles))
		for _, row := range slices.Concat([][]string{t.titles, rule}, t.rows) {
			fmt.Fprintf(out, "| %s\t|\n", strings.Join(row, "\t| "))
		}
		if t.note != "" {
			fmt.Fprintf(out, "\n%s\n", t.note)
		}
	}
	for _, note := range r.Notes {
		fmt.Fprintf(out, "\n%s\n", note)
	}
	for _, m := range slices.Concat(r.Runs, r.Workloads) {
		for _, e := range m.ErrorList {
			fmt.Fprintf(out, "\n%s, %s: %d errors %s (%s): %s\n",
				m.System, m.condition, e.Count, e.Reason, e.Outcome, e.Example)
		}
	}
	return out.Flush()
}

// head describes what was measured, and how.
func (r *results) head() []string {
	lines := []string{
		fmt.Sprintf("%s, %s/%s, %d cores, %s; clients and all members on this machine, every write synced",
			time.Now().Format(time.DateOnly), runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), runtime.Version()),
		"median (minimum–maximum); ratios compare runs that followed each other",
	}
	if r.MemoryDisk {
		lines = append(lines, "THE DATA IS IN MEMORY, where a sync costs nothing: choose another -dir")
	}
	if len(r.Runs)+len(r.Workloads) > 0 {
		lines = append(lines, fmt.Sprintf("%d runs of %s on each system, in turn", r.cfg.pairs, r.cfg.duration))
	}
	if len(r.Runs) > 0 {
		lines = append(lines,
			fmt.Sprintf("%d keys of %d bytes, values of %d bytes", r.cfg.keys, keyBytes, r.cfg.valueBytes),
			"kv's client is compared with etcd's at etcd's leader, where etcd is fastest")
	}
	if r.Interrupted {
		lines = append(lines, "interrupted")
	}
	return lines
}
