package portcheck

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/internal/dial"
)

// slowDNS is a network whose names take 10 s to resolve, and lead to a server that never answers.
type slowDNS struct{ dial.Network }

func (slowDNS) LookupHost(context.Context, string) ([]string, error) {
	time.Sleep(10 * time.Second)
	return []string{"192.0.2.1"}, nil
}

func (slowDNS) Dial(ctx context.Context, _ string) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestProbeWaitsForDNS(t *testing.T) {
	for timeout, want := range map[time.Duration]string{8 * time.Second: "waiting for DNS", 15 * time.Second: "does not answer"} {
		synctest.Test(t, func(t *testing.T) {
			conn, err := Dial(&dial.TCP{Network: slowDNS{}}, "db1:1", nil)
			if err != nil {
				t.Fatal(err)
			}
			defer time.Sleep(10 * time.Second) // the lookup outlasts the connection
			defer conn.Close()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			if err := conn.Probe(ctx, 3*time.Second); !strings.Contains(fmt.Sprint(err), want) || ctx.Err() != nil {
				t.Errorf("with %s: %v", timeout, err)
			}
		})
	}
}
