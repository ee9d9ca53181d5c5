//go:build !race

package playground

// Most tests wait for timers, so many can run at the same time. With the race detector they need the
// processors, and would miss their timeouts.
func init() { parallel = 6 }
