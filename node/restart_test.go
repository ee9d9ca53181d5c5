package node_test

import (
	"fmt"
	"testing"
	"time"
)

// Virtual time passes only while all goroutines wait. So the bound shows that the follower has waited for no timer of
// gRPC or Raft, however busy the machine is.
func TestRestartedFollowerReadsAtOnce(t *testing.T) {
	t.Parallel()
	const bound = 40 * time.Millisecond
	for name, c := range map[string]struct {
		kind    siteKind
		away    time.Duration
		writes  int  // while it is away
		oldDisk bool // it returns without an entry that it has confirmed
	}{
		"at once":               {},
		"while an append waits": {away: 3 * time.Second, writes: 1},
		"after 10 s":            {away: 10 * time.Second},
		"after one write":       {away: 10 * time.Second, writes: 1},
		"after several writes":  {away: 10 * time.Second, writes: 3},
		"with an old disk":      {away: 10 * time.Second, oldDisk: true},
		"secured":               {kind: siteKind{secured: true}, away: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atSite(t, c.kind, func(s *site) {
				s.join("n1", "n2", "n3")
				stop := func() { s.kill("n3") }
				if c.oldDisk {
					stop = s.copyRunning("n3")
				}
				key := "before"
				s.put("n1", key)
				s.expectKey("n3", key)
				stop()
				for i := range c.writes {
					key = fmt.Sprint("meanwhile", i)
					s.put("n1", key)
				}
				time.Sleep(c.away)

				began := time.Now()
				s.start("n3")
				await(s.ctx, s.T, "a linearizable read", func() bool { return s.nodes["n3"].Ready(s.ctx) == nil })
				if took := time.Since(began); took > bound {
					s.Errorf("n3 served its first read after %v", took)
				}
				s.expectKey("n3", key)
			})
		})
	}
}
