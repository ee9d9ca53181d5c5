package main

import (
	"fmt"
	"maps"
	"slices"
)

// summaries returns the tables that show the main results at a glance: medians, with a row for each round trip and
// client, and a column for each operation.
func (r *results) summaries() (all []*table) {
	for _, c := range comparisons(r.Systems) {
		lowest, at := 0.0, condition{}
		t := r.matrix("operations a second, "+c.String(), func(cond condition) string {
			s := spreadOf(ratios(valuesOf(r.Runs, c.a, cond, throughput), valuesOf(r.Runs, c.b, cond, throughput)))
			if s.n == 0 {
				return ""
			}
			if at == (condition{}) || s.mid < lowest {
				lowest, at = s.mid, cond
			}
			return fmt.Sprintf("%.2f", s.mid)
		})
		t.note = fmt.Sprintf("The lowest is %.2f: %s.", lowest, at)
		all = append(all, t)
	}
	for _, system := range r.Systems {
		all = append(all, r.matrix("p50 in round trips, "+system, func(cond condition) string {
			s := spreadOf(slices.Collect(maps.Values(valuesOf(r.Runs, system, cond, roundTrips))))
			if s.n == 0 {
				return ""
			}
			return fmt.Sprintf("%.2f", s.mid)
		}))
	}
	return all
}

// matrix returns a table of the cells that are not empty.
func (r *results) matrix(title string, cell func(condition) string) *table {
	var rows, columns []string
	cells := map[[2]string]string{}
	for _, c := range r.conditions() {
		if text := cell(c); text != "" {
			rows, columns = appendNew(rows, c.path()), appendNew(columns, c.Point)
			cells[[2]string{c.path(), c.Point}] = text
		}
	}
	t := &table{titles: append([]string{title}, columns...)}
	for _, name := range rows {
		row := []string{name}
		for _, column := range columns {
			row = append(row, cells[[2]string{name, column}])
		}
		t.rows = append(t.rows, row)
	}
	return t
}

// appendNew appends an element unless the list has it.
func appendNew[E comparable](list []E, e E) []E {
	if slices.Contains(list, e) {
		return list
	}
	return append(list, e)
}
