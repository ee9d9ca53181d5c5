// Package testsched sets up the scheduling of tests that run whole clusters in one process.
package testsched

import (
	"flag"
	"runtime"
	"strconv"
)

// processors is more than the goroutines that such tests keep busy at a time.
//
// Go runs goroutines in turn, so with two processors a heartbeat waits behind the load of all parallel tests, at each
// of its steps. On a busy machine and with the race detector that takes seconds, and clusters lose their leaders. With
// a thread for each goroutine the kernel decides, and it prefers a thread that has slept.
const processors = 16

// Parallel lets n tests run at a time without delaying each other's timers and messages. Tests of clusters mostly
// wait, so n may exceed the number of cores. A TestMain calls it. Benchmarks and fuzzing keep Go's defaults.
func Parallel(n int) {
	flag.Parse()
	for _, mode := range []string{"test.bench", "test.fuzz"} {
		if flag.Lookup(mode).Value.String() != "" {
			return
		}
	}
	if err := flag.Set("test.parallel", strconv.Itoa(n)); err != nil {
		panic(err)
	}
	Spread()
}

// Spread raises GOMAXPROCS as Parallel does. It is for a process that a test has started.
func Spread() { runtime.GOMAXPROCS(max(processors, runtime.GOMAXPROCS(0))) }
