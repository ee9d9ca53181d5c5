//go:build race

package playground

// The race detector makes the test about ten times slower.
func init() { writesPerKind = 1000 }
