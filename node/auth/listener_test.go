//go:build slow

package auth

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/peer"

	"kv/internal/dial"
	"kv/internal/pki"
	kvv1 "kv/proto/kv/v1"
)

// pipeListener accepts one end of a pipe.
type pipeListener struct {
	net.Listener
	next net.Conn
}

func (l *pipeListener) Accept() (net.Conn, error) { return l.next, nil }

// port is a port of n1, which is the only member and has no users yet.
type port struct {
	*Service
	t        *testing.T
	pipes    pipeListener
	listener *listener
}

func newPort(t *testing.T, raft bool) *port {
	p := &port{Service: newService(t), t: t}
	g := p.Guard
	g.Users = p.Machine.Users
	g.PortRefusal = func(bool) dial.Refusal { return dial.Refusal{} }
	g.Members = func() []string { return []string{"n1@" + g.Keyring.Incarnation()} }
	var err error
	if g.Secret, err = ParseSecret(NewSecret(g.Keyring.ca.Load().Encode())); err != nil {
		t.Fatal(err)
	}
	p.listener = &listener{Listener: &p.pipes, guard: g, membersOnly: raft}
	return p
}

// connect returns the server's end of a new connection after its handshake, and whether that end is still open.
func (p *port) connect(own ...tls.Certificate) (c *conn, open func() bool) {
	var client net.Conn
	client, p.pipes.next = net.Pipe()
	cfg := pki.ClientTLS(nil, func([]*x509.Certificate) error { return nil })
	cfg.Certificates = own
	go io.Copy(io.Discard, tls.Client(client, cfg))
	accepted, _ := p.listener.Accept()
	c = accepted.(*conn)
	p.t.Cleanup(func() { c.Close() })
	if err := c.handshake(); err != nil {
		p.t.Fatal(err)
	}
	return c, func() bool {
		_, err := c.Write([]byte{0})
		return err == nil
	}
}

// certificate returns a certificate of alice, and a function that adds her to the user table.
func (p *port) certificate() (_ tls.Certificate, register func()) {
	ctx, key := p.t.Context(), pki.NewKey()
	der, issueErr := p.issue("alice", key.Public(), 0)
	csr, err := pki.NewCSR(key)
	if err := cmp.Or(issueErr, err); err != nil {
		p.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, func() {
		_, addErr := p.AddUser(ctx, &kvv1.AddUserRequest{Name: "alice"})
		resp, createErr := p.CreateToken(ctx, &kvv1.CreateTokenRequest{User: "alice"})
		token, invalid := pki.ParseToken(resp.GetToken(), pki.User)
		_, err := p.Login(ctx, &kvv1.LoginRequest{Secret: token.Secret, Csr: csr})
		if err := cmp.Or(addErr, createErr, invalid, err); err != nil {
			p.t.Fatal(err)
		}
	}
}

func TestOnlyAConnectionWithoutACertificateTimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		clients, raft := newPort(t, false), newPort(t, true)
		_, stranger := clients.connect()
		_, holder := clients.connect(clients.Guard.Secret.ClientTLS().Certificates...)
		_, member := raft.connect(*raft.Guard.Keyring.Credentials().TLS())
		if time.Sleep(anonymousTimeout - time.Second); !stranger() {
			t.Error("a client without a certificate has no time to log in")
		}
		if time.Sleep(2 * time.Second); stranger() || !holder() || !member() {
			t.Errorf("open: without a certificate %t, with the secret %t, of a member %t",
				stranger(), holder(), member())
		}
	})
}

// A connection counts towards maxAnonymous while it is open and its caller is not known to be a user or a member.
func TestWhichConnectionsAreAnonymous(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newPort(t, false)
		expect := func(what string, want int) {
			t.Helper()
			if got := len(p.listener.anonymous.conns); got != want {
				t.Fatalf("%s: %d anonymous connections, want %d", what, got, want)
			}
		}
		stranger, _ := p.connect()
		expect("without a certificate", 1)
		stranger.Close()
		expect("after it was closed", 0)

		own, register := p.certificate()
		alice, _ := p.connect(own)
		expect("with the certificate of an unknown or removed user", 1)
		register()
		call := peer.NewContext(t.Context(), &peer.Peer{LocalAddr: alice.LocalAddr()})
		if _, err := p.Guard.Authenticate(call); err != nil {
			t.Fatal(err)
		}
		expect("after the member has learned of the user", 0)
		p.connect(own)
		expect("with the certificate of a known user", 0)
	})
}
