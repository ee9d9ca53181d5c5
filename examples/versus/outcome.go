package main

import (
	"fmt"

	"kv/repl/load"
)

// outcome is the result of a load.
type outcome struct {
	Throughput float64 // operations a second
	P50, P99   float64 // in ms
	Errors     uint64
	ErrorList  []load.ErrorCount
}

func outcomeOf(r load.Report) outcome {
	o := outcome{Throughput: r.All.Throughput, Errors: r.All.Errors, ErrorList: r.Errors}
	if l := r.All.Latency; l != nil {
		o.P50, o.P99 = l.P50, l.P99
	}
	return o
}

// String returns the outcome in one line.
func (o outcome) String() string {
	return fmt.Sprintf("%9.0f/s  p50 %.2f ms  p99 %.2f ms  errors %d", o.Throughput, o.P50, o.P99, o.Errors)
}
