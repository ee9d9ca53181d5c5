//go:build slow

package auth

import (
	"crypto/tls"
	"net"
	"testing"
)

// The system resets the connections of a client that exits with unread data. That is no refusal; what is not TLS is one.
func TestAbandonedHandshake(t *testing.T) {
	t.Parallel()
	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	for name, c := range map[string]struct {
		act       func(*net.TCPConn)
		abandoned bool
	}{
		"closed":  {func(c *net.TCPConn) { c.Close() }, true},
		"reset":   {func(c *net.TCPConn) { c.SetLinger(0); c.Close() }, true},
		"not TLS": {func(c *net.TCPConn) { c.Write([]byte("hello, port")) }, false},
	} {
		client, err := net.DialTCP("tcp", nil, port.Addr().(*net.TCPAddr))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		server, err := port.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		c.act(client)
		if err := tls.Server(server, new(tls.Config)).Handshake(); isAbandoned(err) != c.abandoned {
			t.Errorf("%s: isAbandoned(%v) is not %t", name, err, c.abandoned)
		}
	}
}
