//go:build slow

package target

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

// program is what has a port.
type program struct {
	name  string
	serve func(net.Conn) // nil if connections are refused
}

func securedProgram(name string, c *pki.Credentials) program {
	config := &tls.Config{
		Certificates: []tls.Certificate{*c.TLS()}, SessionTicketsDisabled: true,
		CurvePreferences: []tls.CurveID{tls.X25519}, // other key exchanges only cost time here
	}
	return program{name, func(conn net.Conn) { _, _ = io.Copy(io.Discard, tls.Server(conn, config)) }}
}

// plainProgram sends a greeting, whatever it receives.
func plainProgram(name, greeting string) program {
	return program{name, func(conn net.Conn) {
		_, _ = io.WriteString(conn, greeting)
		_, _ = io.Copy(io.Discard, conn)
	}}
}

// ports is a network in memory. Of its addresses, the quickest one answers first.
type ports struct {
	dial.Network
	at       map[string]program
	quickest string
}

func (p ports) Dial(ctx context.Context, address string) (net.Conn, error) {
	if address != p.quickest {
		time.Sleep(10 * time.Millisecond)
	}
	return p.Network.Dial(ctx, address)
}

// start lets a program serve one connection.
func (p program) start(t *testing.T, address string) {
	if p.serve == nil {
		return
	}
	l, err := testsched.TCP(t).Listen(address)
	must.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			p.serve(conn)
		}
	}()
}

// choose returns the choice for a command that names no cluster, and how long it took in virtual time.
// A refusal has no addresses.
func (p ports) choose(t *testing.T) (addresses []string, credentials string, took time.Duration) {
	testsched.Virtual(t, func(t *testing.T) {
		p.Network = testsched.TCP(t).Network
		for address, program := range p.at {
			program.start(t, address)
		}
		began := time.Now()
		c, err := Target{network: p}.Choose(0)
		if !errors.As(err, new(*print.UsageError)) {
			must.NoError(t, err)
		}
		addresses, credentials, took = c.Addresses, c.Credentials, time.Since(began)
		time.Sleep(time.Minute) // the other handshakes end
	})
	return addresses, credentials, took
}

func TestChoiceOfALoginsCluster(t *testing.T) {
	newAccount(t)
	all := []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}
	login, older := logIn(t, 0, all...), logIn(t, time.Hour, "127.0.0.1:4")
	programs := []program{
		securedProgram("member", login.Credentials),
		securedProgram("other CA", newCredentials(t)),
		securedProgram("older login", older.Credentials),
		plainProgram("open node", "\x00\x00\x00\x04\x00\x00\x00\x00\x00"), // the first frame of HTTP/2
		plainProgram("web server", "HTTP/1.1 400 Bad Request\r\n\r\n"),
		plainProgram("silent", ""),
		{name: "nothing"},
	}
	check := func(first, second, third program) {
		names := []string{first.name, second.name, third.name}
		wantAddresses, wantFile := all[:1], login.File
		switch {
		case slices.Contains(names, "member"), slices.Contains(names, "silent"), first.name == "nothing":
			wantAddresses, wantFile = all, login.File
		case first.name == "older login":
			wantFile = older.File
		case first.name == "open node", first.name == "web server":
			wantAddresses, wantFile = nil, ""
		}
		mayWait := slices.Contains(names, "silent") && !slices.Contains(names, "member")
		for _, quickest := range all {
			network := ports{at: map[string]program{all[0]: first, all[1]: second, all[2]: third}, quickest: quickest}
			addresses, file, took := network.choose(t)
			// A slow dial takes 10 ms, and the handshake at most one more.
			if !slices.Equal(addresses, wantAddresses) || file != wantFile || (took > 11*time.Millisecond && !mayWait) {
				t.Fatalf("%s, and %s answers first: %q with %q after %v, want %q with %q",
					strings.Join(names, ", "), quickest, addresses, file, took, wantAddresses, wantFile)
			}
		}
	}
	for _, first := range programs {
		for i, second := range programs {
			for _, third := range programs[i:] { // only the first address has a role of its own
				check(first, second, third)
			}
		}
	}
}

func TestLoginBeyondLoopbackNeedsNoProbe(t *testing.T) {
	newAccount(t)
	login := logIn(t, 0, "127.0.0.1:1", "192.0.2.1:1")
	addresses, file, took := ports{}.choose(t)
	if !slices.Equal(addresses, login.Addresses) || file != login.File || took > 0 {
		t.Errorf("%q with %q after %v", addresses, file, took)
	}
}
