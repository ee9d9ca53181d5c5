package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// results are all measurements, and their settings.
type results struct {
	Date        string   `json:"date"`
	Machine     string   `json:"machine"`
	Systems     []string `json:"systems"`
	Keys        int      `json:"keys"`
	KeyBytes    int      `json:"key_bytes"`
	ValueBytes  int      `json:"value_bytes"`
	Seconds     float64  `json:"seconds"` // of each measurement
	Pairs       int      `json:"pairs"`
	PerConn     int      `json:"clients_per_connection"`      // of kv; 0 for all
	EtcdPerConn int      `json:"etcd_clients_per_connection"` // 0 for all
	MemoryDisk  bool     `json:"disk_in_memory"`
	Interrupted bool     `json:"interrupted"`

	Runs []measurement `json:"runs"`
	// Workloads has the runs of the group of that name. The point of each is the name of its workload.
	Workloads []measurement `json:"workloads"`
	// Failovers has, for each system, the seconds from kill -9 of the leader to the first
	// confirmed put that was sent after it.
	Failovers  map[string][]float64 `json:"failover_seconds"`
	Recoveries []recovery           `json:"recoveries"`
	// RoundTrips has, for each network with proxies, the milliseconds that a round trip really took while it was idle.
	RoundTrips map[string]float64 `json:"measured_round_trips_ms"`
	Notes      []string           `json:"notes"`
}

// recovery is how long the systems took to recover from a kind of fault, each time.
type recovery struct {
	What   string               `json:"what"` // ends in the unit
	Values map[string][]float64 `json:"values"`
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
	RoundTrip float64 `json:"round_trip_ms"` // between members
	Access    access  `json:"group"`
	Point     string  `json:"point"`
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
	System string `json:"system"`
	condition
	Pair int `json:"pair"`
	outcome
	// CPU is the processor time of its processes for 1000 operations, in seconds, ClientCPU
	// that of this program; nil if it is not known.
	CPU       *float64 `json:"cpu_seconds_per_1000,omitempty"`
	ClientCPU *float64 `json:"client_cpu_seconds_per_1000,omitempty"`
}

func newResults(cfg *config, systems []string, memory bool) *results {
	return &results{
		Date: time.Now().Format(time.DateOnly), Machine: machine(), Systems: systems,
		Keys: cfg.keys, KeyBytes: keyBytes, ValueBytes: cfg.valueBytes, Seconds: cfg.duration.Seconds(),
		Pairs: cfg.pairs, PerConn: cfg.perConnection, EtcdPerConn: cfg.etcdPerConnection, MemoryDisk: memory, Failovers: map[string][]float64{},
		RoundTrips: map[string]float64{},
	}
}

// quantity returns one value of a measurement; false if there is none.
type quantity func(m measurement) (float64, bool)

var quantities = []struct {
	title, format string
	of            quantity
}{
	{"operations a second", "%.0f", throughput},
	{"p50 in ms", "%.2f", func(m measurement) (float64, bool) { return m.P50, m.P50 > 0 }},
	{"p50 in round trips", "%.2f", roundTrips},
	{"p99 in ms", "%.2f", func(m measurement) (float64, bool) { return m.P99, m.P99 > 0 }},
	{"processor seconds of all servers for 1000 operations", "%.4f", func(m measurement) (float64, bool) { return value(m.CPU) }},
	{"processor seconds of the clients for 1000 operations", "%.4f", func(m measurement) (float64, bool) { return value(m.ClientCPU) }},
}

func throughput(m measurement) (float64, bool) { return m.Throughput, true }

func roundTrips(m measurement) (float64, bool) {
	return m.P50 / m.RoundTrip, m.P50 > 0 && m.RoundTrip > 0
}

func value(f *float64) (float64, bool) {
	if f == nil {
		return 0, false
	}
	return *f, true
}

// conditions returns what was measured: by round trip, then by access, then in the order of measurement.
func (r *results) conditions() (all []condition) {
	for _, m := range r.Runs {
		all = appendNew(all, m.condition)
	}
	group := func(c condition) int { return slices.Index(groupNames, string(c.Access)) }
	slices.SortStableFunc(all, func(a, b condition) int { return cmp.Or(cmp.Compare(a.RoundTrip, b.RoundTrip), group(a)-group(b)) })
	return all
}

// values returns a quantity of a system under a condition, by pair.
func (r *results) values(system string, c condition, q quantity) map[int]float64 {
	values := map[int]float64{}
	for _, m := range r.Runs {
		if v, ok := q(m); ok && m.System == system && m.condition == c {
			values[m.Pair] = v
		}
	}
	return values
}
