//go:build slow

package load

import (
	"context"
	"testing"
	"time"
)

// BenchmarkOperation is what the engine itself costs: the target does nothing.
func BenchmarkOperation(b *testing.B) {
	cfg := config(func(context.Context, Op) (bool, error) { return false, nil })
	cfg.ValueBytes, cfg.Duration = 256, time.Hour
	l := newLoad(cfg)
	l.start = time.Now()
	g := newGenerator(l, 0)
	b.ReportAllocs()
	for b.Loop() {
		l.perform(b.Context(), g.next(), time.Since(l.start)+l.begin)
	}
}
