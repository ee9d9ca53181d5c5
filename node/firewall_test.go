package node_test

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/node/playground/memnet"
	kvv1 "kv/proto/kv/v1"
)

// putsWithin repeats a put at a machine, and reports whether one succeeds in time.
func (m *machine) putsWithin(t *testing.T, limit time.Duration) bool {
	conn := m.connect(t)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if _, err := kvv1.NewKVClient(conn).Put(ctx, &kvv1.PutRequest{Key: []byte("k")}); err == nil {
			return true
		}
	}
	return false
}

// A playground delays only messages. Here the handshakes of TCP and TLS take their round trips, too.
func TestFirewallInSecuredCluster(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct{ roundTrip, within time.Duration }{
		"fast links":    {2 * memnet.Latency, 5 * time.Second},
		"slowest links": {600 * time.Millisecond, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster := initMachines(t, nil)
				leader, first, second := cluster.byRole(t)
				term, _ := leader.Leads()
				cluster.network.SetLatency(func(from, to netip.Addr) time.Duration {
					if from == to {
						return memnet.Latency
					}
					return c.roundTrip / 2
				})
				wantTerm := func(want uint64) {
					t.Helper()
					now, _, _ := cluster.byRole(t)
					if got, _ := now.Leads(); got != want {
						t.Fatalf("%s leads term %d, want term %d", now.cfg.Name, got, want)
					}
				}

				leader.firewall.Block(first.cfg.Name, leader.cfg.Name)
				if first.putsWithin(t, 15*time.Second) {
					t.Fatal("a put has passed the firewall")
				}
				wantTerm(term)

				leader.firewall.Block(second.cfg.Name, leader.cfg.Name)
				if !second.putsWithin(t, c.within) || !first.putsWithin(t, c.within) {
					t.Fatalf("the followers have not served within %s", c.within)
				}
				first.write(t, 10*time.Second)
				wantTerm(term + 1)
			})
		})
	}
}
