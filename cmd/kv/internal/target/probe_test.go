//go:build slow

package target

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"kv/internal/dial"
)

// slowDNS is a network whose names take 10 s to resolve, and lead to a TLS server without a certificate.
type slowDNS struct{ dial.Network }

func (slowDNS) LookupHost(context.Context, string) ([]string, error) {
	time.Sleep(10 * time.Second)
	return []string{"192.0.2.1"}, nil
}

func (slowDNS) Dial(context.Context, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() { _ = tls.Server(far, new(tls.Config)).Handshake() }() // it sends an alert
	return near, nil
}

func TestProbeWaitsForDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tcp := &dial.TCP{Network: slowDNS{}}
		if ProbeTLS(tcp, []string{"db1:1"}, nil, time.Second, connectTimeout) {
			t.Error("the probe has outlasted the timeout")
		}
		if !ProbeTLS(tcp, []string{"db1:1"}, nil, 30*time.Second, connectTimeout) {
			t.Error("the probe has not waited for DNS")
		}
	})
}
