package main

import (
	"maps"
	"slices"
)

// table is a table of results. Each row has a cell for each title.
type table struct {
	titles  []string
	rows    [][]string
	note    string // follows the table
	systems []string
	ratios  []comparison
}

// comparison is the ratio of system a to system b.
type comparison struct{ a, b string }

func (c comparison) String() string { return c.a + " : " + c.b }

// comparisons compares the first system with each of the others. The control runs the same program as old, so their
// ratio is the noise.
func comparisons(systems []string) (all []comparison) {
	for _, s := range systems[min(1, len(systems)):] {
		if s == "control" && slices.Contains(systems, "old") {
			all = append(all, comparison{s, "old"})
		} else {
			all = append(all, comparison{systems[0], s})
		}
	}
	return all
}

// newTable makes a table that compares systems: a title, a column for each, and some ratios.
func newTable(title string, systems []string, ratios []comparison) *table {
	t := &table{titles: append([]string{title}, systems...), systems: systems, ratios: ratios}
	for _, c := range ratios {
		t.titles = append(t.titles, c.String())
	}
	return t
}

// add adds a row with the values of each system, by pair; none if no system has any.
func (t *table) add(title, format string, of func(system string) map[int]float64) {
	row, there := []string{title}, false
	for _, s := range t.systems {
		values := of(s)
		there = there || len(values) > 0
		row = append(row, spreadOf(slices.Collect(maps.Values(values))).text(format))
	}
	for _, c := range t.ratios {
		row = append(row, spreadOf(ratios(of(c.a), of(c.b))).text("%.2f"))
	}
	if there {
		t.rows = append(t.rows, row)
	}
}

// tables returns the tables that have rows. The main results come last, where a terminal still shows them.
func (r *results) tables() (all []*table) {
	for _, q := range quantities {
		t := newTable(q.title, r.Systems, comparisons(r.Systems))
		for _, c := range r.conditions() {
			of := func(system string) map[int]float64 { return valuesOf(r.Runs, system, c, q.of) }
			t.add(c.String(), q.format, of)
		}
		all = append(all, t)
	}
	all = slices.Concat(all, r.summaries(), []*table{r.costTable(), r.recoveryTable()}, r.widthTables())
	return slices.DeleteFunc(all, func(t *table) bool { return len(t.rows) == 0 })
}

func (r *results) recoveryTable() *table {
	t := newTable("recovery", r.Systems, comparisons(r.Systems))
	for _, rec := range r.Recoveries {
		of := func(system string) map[int]float64 { return maps.Collect(slices.All(rec.Values[system])) }
		t.add(rec.What, "%.2f", of)
	}
	return t
}
