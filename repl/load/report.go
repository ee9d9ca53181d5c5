package load

import (
	"runtime"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"kv/internal/wait"
)

// Report has the results of a load. Its JSON names do not change; new ones may be added.
type Report struct {
	// Note is a remark on how the load was measured. The caller sets it.
	Note string `json:"note,omitempty"`
	// Load repeats what was run.
	Load Settings `json:"load"`
	// Preload is nil if nothing was preloaded.
	Preload *Preload `json:"preload,omitempty"`
	// Seconds is the length of the measured time so far. Interrupted tells that the load ended
	// before its Duration was over, or has not ended yet.
	Seconds     float64 `json:"seconds"`
	Interrupted bool    `json:"interrupted"`
	// All has the sums of Kinds, and the percentiles of all results together.
	All Stats `json:"all"`
	// Kinds has the results of each kind in the mix, by its name.
	Kinds map[string]Stats `json:"kinds"`
	// LongestWriteGap is the longest part of the measured time, in milliseconds, without an
	// acknowledged write; nil if the mix does not write.
	LongestWriteGap *float64 `json:"longest_write_gap_ms,omitempty"`
	// OpenLoop is nil for a closed loop.
	OpenLoop *OpenLoop `json:"open_loop,omitempty"`
	// Errors lists the errors, the most frequent first. It is empty if there were none.
	Errors []ErrorCount `json:"errors"`
}

// Settings are those of a load.
type Settings struct {
	Clients     int     `json:"clients"`
	Connections int     `json:"connections"`
	Mix         string  `json:"mix"`
	Keys        int     `json:"keys"`
	KeyBytes    int     `json:"key_bytes"`
	ValueBytes  int     `json:"value_bytes"`
	ZipfSkew    float64 `json:"zipf_skew"` // 0 for uniform
	Rate        float64 `json:"rate"`      // operations a second, 0 for a closed loop
	Warmup      float64 `json:"warmup_seconds"`
	Duration    float64 `json:"duration_seconds"` // 0 for a load without an end
	Seed        uint64  `json:"seed"`
	Cores       int     `json:"cores"` // that the clients may use
}

// Preload tells how long it took to put each key once.
type Preload struct {
	Keys    int     `json:"keys"`
	Seconds float64 `json:"seconds"`
}

// Stats are the results of some operations. Ops is OK + Errors.
type Stats struct {
	Ops uint64 `json:"ops"`
	OK  uint64 `json:"ok"`
	// Missed counts the empty answers among OK: a get or delete of an absent key, or a condition
	// that did not hold.
	Missed uint64 `json:"missed"`
	Errors uint64 `json:"errors"`
	// Unknown counts the Errors after which a write may have been done nevertheless.
	Unknown uint64 `json:"unknown"`
	// Throughput is the number of results a second. It counts those that came within the
	// measured time, OK those that were due in it.
	Throughput float64 `json:"ops_per_second"`
	// Latency is that of OK; nil if OK is 0.
	Latency *Latency `json:"latency_ms,omitempty"`
}

// Latency is in milliseconds, with three significant digits.
type Latency struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

// OpenLoop counts the operations that were due in an open loop: Offered is the Ops of All +
// Dropped + Left.
type OpenLoop struct {
	Offered int `json:"offered"`
	// Backlog is how many could wait for a free client, Waited how many did at most.
	Backlog int `json:"backlog"`
	Waited  int `json:"waited_most"`
	// Dropped counts the operations that found the backlog full, Left those that had not ended,
	// or not even begun, when the load ended.
	Dropped int `json:"dropped"`
	Left    int `json:"left"`
}

// ErrorCount counts operations that failed in the same way.
type ErrorCount struct {
	Kind    string `json:"kind"`
	Reason  string `json:"reason"`
	Outcome string `json:"outcome"` // "not done" or "unknown"
	Count   uint64 `json:"count"`
	Example string `json:"example"` // the text of one of them
}

func settingsOf(c *Config) Settings {
	return Settings{
		Clients: c.Clients, Connections: max(len(c.KV), len(c.Targets)), Mix: c.Mix.String(),
		Keys: c.Keys, KeyBytes: max(c.KeyBytes, c.minKeyBytes()), ValueBytes: c.ValueBytes, ZipfSkew: c.Skew,
		Rate: c.Rate, Warmup: c.Warmup.Seconds(), Duration: c.Duration.Seconds(),
		Seed: c.Seed, Cores: runtime.GOMAXPROCS(0),
	}
}

// now is the time since the start; after the load has ended it stands still.
func (l *Load) now() time.Duration {
	if wait.IsClosed(l.done) {
		return l.ended
	}
	return min(time.Since(l.start), l.end)
}

// Report returns the results so far.
func (l *Load) Report() Report {
	now := l.now()
	measured := max(now-l.begin, 0)
	rec := l.record
	rec.mu.Lock()
	defer rec.mu.Unlock()
	r := Report{Load: settingsOf(&l.cfg), Seconds: measured.Seconds(), Kinds: map[string]Stats{}, Errors: rec.errors(),
		Interrupted: now < l.end && l.cfg.Duration > 0}
	if l.cfg.Preload {
		r.Preload = &Preload{Keys: l.cfg.Keys, Seconds: l.preloadTime.Seconds()}
	}
	all := newHistogram()
	for k, weight := range l.cfg.Mix {
		if weight == 0 {
			continue
		}
		s := rec.stats[k]
		s.Ops, s.Latency = s.OK+s.Errors, latencyOf(rec.latency[k])
		if measured > 0 {
			s.Throughput = float64(rec.within[k]) / measured.Seconds()
		}
		r.Kinds[Kind(k).String()] = s
		r.All.add(s)
		all.Merge(rec.latency[k])
	}
	r.All.Latency = latencyOf(all)
	if l.cfg.Mix.Writes() {
		_, gap := rec.writeGaps(now)
		r.LongestWriteGap = new(millis(float64(gap)))
	}
	if l.schedule != nil {
		r.OpenLoop = l.schedule.report(now, r.All.Ops)
	}
	return r
}

func (s *Stats) add(t Stats) {
	s.Ops += t.Ops
	s.OK += t.OK
	s.Missed += t.Missed
	s.Errors += t.Errors
	s.Unknown += t.Unknown
	s.Throughput += t.Throughput
}

func latencyOf(h *hdrhistogram.Histogram) *Latency {
	if h.TotalCount() == 0 {
		return nil
	}
	at := func(q float64) float64 { return millis(float64(h.ValueAtQuantile(q)) * float64(unit)) }
	return &Latency{Mean: millis(h.Mean() * float64(unit)), P50: at(50), P90: at(90), P99: at(99), P999: at(99.9), Max: at(100)}
}

// millis turns nanoseconds into milliseconds, to a thousandth of one.
func millis(ns float64) float64 { return float64(int64(ns/1e3+0.5)) / 1e3 }
