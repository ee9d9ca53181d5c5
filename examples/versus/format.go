package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// formats are the values of -o.
var formats = map[string]func(r *results, w io.Writer) error{
	"text":     (*results).writeText,
	"markdown": (*results).writeMarkdown,
	"json":     (*results).writeJSON,
}

func (r *results) writeJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(r)
}

func (r *results) writeText(w io.Writer) error {
	for _, line := range r.head() {
		fmt.Fprintln(w, line)
	}
	for _, t := range r.tables() {
		out := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
		fmt.Fprintf(out, "\n%s\t\n", strings.Join(t.titles, "\t"))
		for _, row := range t.rows {
			fmt.Fprintf(out, "%s\t\n", strings.Join(row, "\t"))
		}
		if err := out.Flush(); err != nil {
			return err
		}
		if t.note != "" {
			fmt.Fprintln(w, t.note)
		}
	}
	return r.writeTail(w)
}

// writeMarkdown writes the tables as in a README.
func (r *results) writeMarkdown(w io.Writer) error {
	fmt.Fprintln(w, strings.Join(r.head(), "; ")+".")
	for _, t := range r.tables() {
		fmt.Fprintf(w, "\n| %s |\n|%s\n", strings.Join(t.titles, " | "), strings.Repeat("---|", len(t.titles)))
		for _, row := range t.rows {
			fmt.Fprintf(w, "| %s |\n", strings.Join(row, " | "))
		}
		if t.note != "" {
			fmt.Fprintf(w, "\n%s\n", t.note)
		}
	}
	return r.writeTail(w)
}

// head describes what was measured, and how.
func (r *results) head() []string {
	lines := []string{
		fmt.Sprintf("%s, %s; clients and all members on this machine, every write synced", r.Date, r.Machine),
		"median (minimum–maximum); ratios compare runs that followed each other",
	}
	if r.MemoryDisk {
		lines = append(lines, "THE DATA IS IN MEMORY, where a sync costs nothing: choose another -dir")
	}
	if len(r.Runs) > 0 {
		lines = append(lines,
			fmt.Sprintf("%d keys of %d bytes, values of %d bytes; %d runs of %.1f s on each system, in turn", r.Keys, r.KeyBytes, r.ValueBytes, r.Pairs, r.Seconds),
			fmt.Sprintf("kv's client: one stream to the leader for %s", clientsText(r.PerConn)),
			fmt.Sprintf("etcd's client: one connection to a member for %s", clientsText(r.EtcdPerConn)),
			"kv's client is compared with etcd's at etcd's leader, where etcd is fastest")
		for _, s := range r.Systems {
			if s == "redis" {
				lines = append(lines, "redis: a single process, with a connection for each client")
			}
		}
	}
	if len(r.Workloads) > 0 {
		lines = append(lines, fmt.Sprintf("workloads: %d runs of %.1f s on each system, in turn", r.Pairs, r.Seconds))
	}
	for _, name := range slices.Sorted(maps.Keys(r.RoundTrips)) {
		lines = append(lines, fmt.Sprintf("%s between members: measured %.2f ms", name, r.RoundTrips[name]))
	}
	if r.Interrupted {
		lines = append(lines, "interrupted")
	}
	return lines
}

func clientsText(perConnection int) string {
	if perConnection == 0 {
		return "all clients"
	}
	return fmt.Sprintf("%d clients", perConnection)
}

// writeTail writes the notes and the errors.
func (r *results) writeTail(w io.Writer) error {
	for _, note := range r.Notes {
		fmt.Fprintf(w, "\n%s\n", note)
	}
	for _, m := range slices.Concat(r.Runs, r.Workloads) {
		for _, e := range m.ErrorList {
			fmt.Fprintf(w, "\n%s, %s: %d errors %s (%s): %s\n", m.System, m.condition, e.Count, e.Reason, e.Outcome, e.Example)
		}
	}
	return nil
}
