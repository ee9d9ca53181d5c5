package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// results are all measurements, and their settings.
type results struct {
	cfg         *config
	Systems     []string
	MemoryDisk  bool
	Interrupted bool

	Runs []measurement
	// Workloads has the runs of the group of that name. The point of each is the name of its workload.
	Workloads  []measurement
	Recoveries []recovery
	Costs      map[job][]cost // of the runs of the group width
	Failures   []error        // of its rows
	Notes      []string
}

// recovery is how long the systems took to recover from a kind of fault, each time.
type recovery struct {
	What   string // ends in the unit
	Values map[string][]float64
}

func (r *results) addRecovery(what, system string, value float64) {
	say("%-70s %-7s %.3f", what, system, value)
	i := slices.IndexFunc(r.Recoveries, func(r recovery) bool { return r.What == what })
	if i < 0 {
		i = len(r.Recoveries)
		r.Recoveries = append(r.Recoveries, recovery{what, map[string][]float64{}})
	}
	r.Recoveries[i].Values[system] = append(r.Recoveries[i].Values[system], value)
}

// condition is a point on a network.
type condition struct {
	RoundTrip float64 // between members
	Access    access
	Point     string
}

// path names the network and the access.
func (c condition) path() string {
	return roundTripText(time.Duration(c.RoundTrip*float64(time.Millisecond))) + ", " + accessTitles[c.Access]
}

func (c condition) String() string {
	if c.Access == workloadsGroup {
		return c.Point
	}
	return c.path() + ", " + c.Point
}

func roundTripText(d time.Duration) string {
	if d == 0 {
		return "loopback"
	}
	return fmt.Sprintf("%.4g ms", milliseconds(d))
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// measurement is one measurement of a system under a condition.
type measurement struct {
	System string
	condition
	Pair int
	outcome
	CPU float64 // processor µs of the servers for an operation; 0 if it is not known
}

func newResults(cfg *config, systems []string, memory bool) *results {
	return &results{cfg: cfg, Systems: systems, MemoryDisk: memory, Costs: map[job][]cost{}}
}

// quantity returns one value of a measurement; false if there is none.
type quantity func(m measurement) (float64, bool)

var quantities = []struct {
	title, format string
	of            quantity
}{
	{"operations a second", "%.0f", throughput},
	{"p50 in ms", "%.2f", func(m measurement) (float64, bool) { return m.P50, m.P50 > 0 }},
	{"p99 in ms", "%.2f", func(m measurement) (float64, bool) { return m.P99, m.P99 > 0 }},
	{"processor µs of all servers for an operation", "%.0f", serverTime},
}

func throughput(m measurement) (float64, bool) { return m.Throughput, true }

func roundTrips(m measurement) (float64, bool) {
	return m.P50 / m.RoundTrip, m.P50 > 0 && m.RoundTrip > 0
}

func serverTime(m measurement) (float64, bool) { return m.CPU, m.CPU > 0 }

// conditions returns what was measured: by round trip, then by access, then in the order of measurement.
func (r *results) conditions() (all []condition) {
	for _, m := range r.Runs {
		all = appendNew(all, m.condition)
	}
	group := func(c condition) int { return slices.Index(groupNames, string(c.Access)) }
	slices.SortStableFunc(all, func(a, b condition) int { return cmp.Or(cmp.Compare(a.RoundTrip, b.RoundTrip), group(a)-group(b)) })
	return all
}

// valuesOf returns a quantity of a system under a condition, by pair.
func valuesOf(runs []measurement, system string, c condition, q quantity) map[int]float64 {
	values := map[int]float64{}
	for _, m := range runs {
		if v, ok := q(m); ok && m.System == system && m.condition == c {
			values[m.Pair] = v
		}
	}
	return values
}
