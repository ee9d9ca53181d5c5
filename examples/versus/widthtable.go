package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// A row should grow at most by maxGrowth at ten times its size, and cost at most maxShare of what it costs on etcd.
const maxGrowth, maxShare = 13, 0.5

func programMs(c cost) float64 { return milliseconds(c.program) }
func serversMs(c cost) float64 { return milliseconds(c.servers) }
func totalMs(c cost) float64   { return milliseconds(c.program + c.servers) }
func peakMiB(c cost) float64   { return float64(c.peakBytes) / (1 << 20) }

// median returns the median of a quantity in the runs of a job, or NaN if there are none.
func (r *results) median(of func(cost) float64, j job) float64 {
	var values []float64
	for _, c := range r.Costs[j] {
		values = append(values, of(c))
	}
	if len(values) == 0 {
		return math.NaN()
	}
	return spreadOf(values).mid
}

// growth returns the ratio of a quantity at the large size to that at the usual size.
func (r *results) growth(of func(cost) float64, row, system string) float64 {
	return r.median(of, job{row, system, true}) / r.median(of, job{row, system, false})
}

// timeGrowth is the growth of the processor time: that of the program, or that of all processes if it is higher.
func (r *results) timeGrowth(row, system string) float64 {
	return max(r.growth(programMs, row, system), r.growth(totalMs, row, system))
}

// tenfoldGrowth is timeGrowth for each tenfold size, so that a row with a larger step can be compared with maxGrowth.
func (r *results) tenfoldGrowth(w row, system string) float64 {
	return math.Pow(r.timeGrowth(w.kv, system), 1/math.Log10(float64(max(w.growth, usualGrowth))))
}

// toEtcd returns the ratio of a quantity to that on etcd, at the large size.
func (r *results) toEtcd(of func(cost) float64, row, system string) float64 {
	return r.median(of, job{row, system, true}) / r.median(of, job{row, "etcd", true})
}

// number prints NaN, which is what was not measured, as a dash.
func number(format string, n float64) string {
	return strings.Replace(fmt.Sprintf(format, n), "NaN", "-", 1)
}

// widthTables returns two tables for each kv: all rows, and the goals.
func (r *results) widthTables() (all []*table) {
	for _, system := range r.Systems {
		rows := slices.DeleteFunc(allRows(), func(w row) bool { return r.Costs[job{w.kv, system, true}] == nil })
		if system != "etcd" && len(rows) > 0 {
			all = append(all, r.rowTable(rows, system), r.goalTable(rows, system))
		}
	}
	return all
}

// rowTable begins with the row that is furthest from maxGrowth or maxShare.
func (r *results) rowTable(rows []row, system string) *table {
	miss := func(w row) float64 { // Compare takes NaN for the least number
		misses := []float64{r.tenfoldGrowth(w, system) / maxGrowth, r.toEtcd(totalMs, w.kv, system) / maxShare}
		return slices.MaxFunc(misses, cmp.Compare)
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(miss(b), miss(a)) })
	t := &table{
		titles: []string{system, "N", "program, ms", "servers, ms", "program, MiB", "growth",
			"program : etcd's", "all : etcd", "MiB : etcd's"},
		note: "Times are processor time, at the usual and at the large size. The ratios to etcd are at the large size.",
	}
	for _, w := range rows {
		both := func(of func(cost) float64) string {
			usual, large := r.median(of, job{w.kv, system, false}), r.median(of, job{w.kv, system, true})
			return fmt.Sprintf("%.0f, %.0f", usual, large)
		}
		toEtcd := func(of func(cost) float64) string { return number("%.2f", r.toEtcd(of, w.kv, system)) }
		t.rows = append(t.rows, []string{
			strings.ReplaceAll(w.kv, "|", `\|`), fmt.Sprint(sizeOf(r.cfg, w, false), ", ", sizeOf(r.cfg, w, true)),
			both(programMs), both(serversMs), both(peakMiB), number("%.1f", r.tenfoldGrowth(w, system)),
			toEtcd(programMs), toEtcd(totalMs), toEtcd(peakMiB),
		})
	}
	return t
}

func (r *results) goalTable(rows []row, system string) *table {
	t := &table{titles: []string{"goals", system, "at most"}}
	add := func(what string, ratio, goal float64) {
		t.rows = append(t.rows, []string{what, number("%.2f", ratio), fmt.Sprint(goal)})
	}
	total := func(row string) float64 { return r.median(totalMs, job{row, system, true}) }
	mirroring := func(large bool) float64 { // without the first reading of the keys
		return r.median(programMs, job{mirrorChangesRow, system, large}) -
			r.median(programMs, job{mirrorRow, system, large})
	}
	steepest := slices.MaxFunc(rows, func(a, b row) int {
		return cmp.Compare(r.tenfoldGrowth(a, system), r.tenfoldGrowth(b, system))
	})
	add("one get : etcdctl", r.toEtcd(programMs, getRow, system), 0.9)
	add("list into a pipe : etcdctl", r.toEtcd(programMs, listRow, system), 0.5)
	add("list as JSON : etcdctl", r.toEtcd(programMs, jsonRow, system), 1)
	add("list as CSV : etcdctl", r.toEtcd(programMs, csvRow, system), 1)
	add("watch -run : etcdctl", r.toEtcd(programMs, watchRunRow, system), 1.5)
	add("a renewal : a put, in the client and the servers", total(renewalRow)/total(putRow), 1)
	add("a change in a mirror : one in a mirror of a hundredth of the keys", mirroring(true)/mirroring(false), 2)
	add("an update by one of 32 workers : etcd's STM", r.toEtcd(totalMs, updateRow, system), maxShare)
	add("compare -since, with one changed key : one get", total(sinceRow)/total(getRow), 3)
	add("revert -prefix, with one changed key : one get", total(revertRow)/total(getRow), 3)
	add("delete -prefix : that of a tenth of the keys, in the program", r.growth(programMs, deleteRow, system), 1.5)
	add("the highest growth", r.tenfoldGrowth(steepest, system), maxGrowth)
	add("peak memory of a script of puts : that of a fifth of them", r.growth(peakMiB, scriptRow, system), 1.5)
	return t
}
