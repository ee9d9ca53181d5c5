package auth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/proto/kverr"
)

// anonymousTimeout is how long a connection without a valid certificate stays open: long enough to log in.
const anonymousTimeout = 30 * time.Second

// ClientPort adds TLS to the listener of the client port. The handshake accepts any certificate or none, and
// Authenticate refuses the calls: a TLS alert could not say what is wrong.
func (g *Guard) ClientPort(l net.Listener) net.Listener { return &listener{Listener: l, guard: g} }

// RaftPort adds TLS to the listener of the Raft port. The handshake requires the certificate of a member.
func (g *Guard) RaftPort(l net.Listener) net.Listener {
	return &listener{Listener: l, guard: g, membersOnly: true}
}

// OnHello sets a function that sees the first message of each handshake on the Raft port. It must not block.
func (g *Guard) OnHello(see func(*tls.ClientHelloInfo)) { g.onHello.Store(&see) }

// secretHolder is a peer that has proved the join secret. No certificate can name its kind.
var secretHolder = pki.Identity{Kind: "secret", Name: "holder"}

// listener is used in place of gRPC's credentials, so that package connlimit reads plain text.
type listener struct {
	net.Listener
	guard       *Guard
	membersOnly bool
	anonymous   anonymousConns
}

// Accept implements net.Listener. The handshake is part of the first read or write.
func (l *listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: raw, listener: l, err: kverr.ErrUnauthenticated}
	c.expiry = time.AfterFunc(anonymousTimeout, func() { _ = raw.Close() })
	c.handshake = sync.OnceValue(c.shakeHands)
	c.tls = tls.Server(raw, &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{"h2", "http/1.1"},
		ClientAuth:             tls.RequestClientCert,
		SessionTicketsDisabled: true,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			c.offersHTTP1 = slices.Contains(hello.SupportedProtos, "http/1.1")
			return l.certificate(hello)
		},
	})
	return c, nil
}

func (l *listener) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if see := l.guard.onHello.Load(); see != nil && l.membersOnly {
		(*see)(hello)
	}
	if l.membersOnly && dial.WantsClientPort(hello) {
		return nil, Refuse(hello.Conn, l.refusal(), errors.New("a client has called the Raft port"))
	}
	if proof := l.guard.Secret.ServerCertificate(hello); proof != nil && !l.membersOnly {
		return proof, nil
	}
	if c := l.guard.Keyring.Credentials(); c != nil {
		return c.TLS(), nil
	}
	return nil, Refuse(hello.Conn, l.refusal(), errors.New("this node has not joined its cluster yet"))
}

// conn is a TLS connection that knows its peer.
type conn struct {
	net.Conn
	listener  *listener
	tls       *tls.Conn
	handshake func() error
	expiry    *time.Timer // closes the connection
	anonymous atomic.Bool // it was added to listener.anonymous

	// Set by the handshake.
	peer        Peer
	err         error // why there is no peer
	offersHTTP1 bool
}

func (c *conn) shakeHands() error {
	err := c.tls.Handshake()
	RefusePlainText(err, c.listener.refusal())
	if err == nil {
		err = c.identify(c.tls.ConnectionState().PeerCertificates)
	}
	if g := c.listener.guard; err == nil && c.peer.Identity != secretHolder && !c.peer.isUser(g.Users().User(c.peer.Name)) && !g.knows(c.peer) {
		c.listener.anonymous.add(c)
	}
	if err != nil && !isAbandoned(err) {
		c.listener.guard.logRefusal("from", c.RemoteAddr().String(), "port", c.Conn.LocalAddr().String(), "reason", reasonOf(err))
	}
	return err
}

// isAbandoned reports whether a handshake has failed because its connection was closed, as by a probe of the port or by
// a client that exits.
func isAbandoned(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || dial.IsReset(err)
}

// identify verifies the peer's certificates. It returns an error if the connection must not be used.
func (c *conn) identify(chain []*x509.Certificate) error {
	if !c.listener.membersOnly && c.listener.guard.Secret.ProvedBy(chain) {
		c.expiry.Stop()
		c.peer, c.err = Peer{Identity: secretHolder}, nil
		return nil
	}
	k := c.listener.guard.Keyring
	now := k.cfg.Now()
	id, err := k.verifyCaller(chain, now)
	switch members := c.listener.membersOnly; {
	case members && err != nil:
		return err
	case members && id.Kind != pki.Member:
		return fmt.Errorf("%s is not a member", id)
	case members:
		c.expiry.Stop() // each message is checked against the membership
	case len(chain) == 0:
		c.err = errNoCertificate
		return nil
	case err != nil:
		c.err = kverr.ErrUnauthenticated.Withf("%v", err)
		return nil
	default:
		c.expiry.Reset(chain[0].NotAfter.Sub(now)) // the client connects again, with its renewed certificate
	}
	c.peer, c.err = k.peer(id, chain[0]), nil
	return nil
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	return c.tls.Read(b)
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	return c.tls.Write(b)
}

// Close implements net.Conn. It sends no close_notify, which can block for seconds. HTTP/2 notices truncation.
func (c *conn) Close() error {
	c.expiry.Stop()
	c.listener.anonymous.remove(c)
	return c.Conn.Close()
}

// address is the local address of a connection, by which a call finds its connection.
type address struct {
	net.Addr
	conn *conn
}

// OffersHTTP1 reports whether the caller has offered HTTP/1.1 in its handshake, which gRPC's clients do not. Package
// server asks after its first read.
func (a *address) OffersHTTP1() bool { return a.conn.offersHTTP1 }

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return &address{c.Conn.LocalAddr(), c} }

// connOf returns the connection of a call, nil if it is not one of a listener.
func connOf(ctx context.Context) *conn {
	if p, ok := peer.FromContext(ctx); ok {
		if a, ok := p.LocalAddr.(*address); ok {
			return a.conn
		}
	}
	return nil
}

// senderKey is the metadata in which package transport has the server ID of a call's sender.
const senderKey = "kv-from"

// peerOf returns who has made a call. Of the members that share a certificate, a call on the Raft port is from the one
// that it names, so a removed member that runs on is refused as if it had its own. Errors: ErrUnauthenticated.
func peerOf(ctx context.Context) (Peer, error) {
	c := connOf(ctx)
	if c == nil {
		return Peer{}, kverr.ErrUnauthenticated
	}
	p := c.peer
	if c.listener.membersOnly && strings.Contains(p.Name, ",") {
		if sender := metadata.ValueFromIncomingContext(ctx, senderKey); len(sender) > 0 && p.Is(sender[0]) {
			p.Name, _, _ = strings.Cut(sender[0], "@")
		}
	}
	return p, c.err
}
