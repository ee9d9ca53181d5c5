// Package dial connects gRPC to the client port of a node, and keeps the reason of a failure. gRPC reports it only
// as text.
package dial

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"kv/proto/kverr"
)

// Dialer dials one address. It is safe for concurrent use.
type Dialer struct {
	// TLS is nil for plain text.
	TLS *tls.Config
	// Patience bounds the wait for the TCP connection, and then that for the server's first bytes; 0 is no bound.
	// Each is one round trip, unlike the whole handshake, which gRPC bounds. It doubles when it was too short, up to
	// four times its value.
	Patience time.Duration
	// TCP makes the connections. Nil is one of this Dialer's own.
	TCP *TCP
	// LookedUp, if not nil, is called after each lookup, with the result of TCP.Several.
	LookedUp func(addresses []string)

	own      TCP
	problem  atomic.Pointer[kverr.Error]
	refusal  atomic.Pointer[kverr.Error]  // see Refusal
	timeouts atomic.Int64                 // how often Patience was too short
	name     atomic.Pointer[string]       // of the host; nil before the first dial, and for an IP address
	address  atomic.Pointer[string]       // the name with its port; set before name
	conn     atomic.Pointer[observedConn] // the last one
}

// patience returns how long a step may take; 0 for no bound.
func (d *Dialer) patience() time.Duration { return d.Patience << min(d.timeouts.Load(), 2) }

// deadline returns the end of the wait for a step that begins now; zero for none.
func (d *Dialer) deadline() time.Time {
	if d.Patience == 0 {
		return time.Time{}
	}
	return time.Now().Add(d.patience())
}

// noteTimeout counts the error of a step if its time was over.
func (d *Dialer) noteTimeout(err error) {
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		d.timeouts.Add(1)
	}
}

// Options returns the options with which a connection uses the Dialer.
func (d *Dialer) Options() []grpc.DialOption {
	security := insecure.NewCredentials()
	if d.TLS != nil {
		security = observedTLS{credentials.NewTLS(d.TLS), d}
	}
	return []grpc.DialOption{grpc.WithContextDialer(d.dial), grpc.WithTransportCredentials(security)}
}

// Problem returns why the last connection cannot be used, or nil: ErrUnreachable, ErrNotKV, ErrUntrusted, ErrWaiting,
// or ErrUnauthenticated if only the server uses TLS. While the first one waits for DNS, it is ErrTimeout.
func (d *Dialer) Problem() *kverr.Error {
	problem := d.problem.Load()
	if name := d.name.Load(); problem == nil && name != nil && d.tcp().lastAnswer(*name) == nil {
		return kverr.ErrTimeout.Withf("timed out waiting for DNS to resolve %s", *name)
	}
	return problem
}

// Refusal returns the error that an open node would have returned, if a secured one has refused the last connection
// because it is a Raft port (ErrNotKV) or has no certificate yet (ErrWaiting). Otherwise it returns nil.
func (d *Dialer) Refusal() *kverr.Error {
	e := d.refusal.Load()
	if e == nil || e != d.problem.Load() || e.Is(kverr.ErrUnauthenticated) {
		return nil
	}
	return e
}

// MetSecuredNode reports whether the server has answered the last connection with a Refusal of any kind.
func (d *Dialer) MetSecuredNode() bool { return d.refusal.Load() != nil }

// Resolve looks up the name that was dialed, as for a new connection. If the last connection is to an IP address that
// the name no longer has, Resolve closes it and reports true.
func (d *Dialer) Resolve(ctx context.Context) (closed bool) {
	name, c := d.name.Load(), d.conn.Load()
	if name == nil {
		return false
	}
	ips, err := d.tcp().resolve(ctx, *name)
	if err != nil {
		return false
	}
	d.noteLookup()
	if c == nil {
		return false
	}
	remote, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok || slices.ContainsFunc(ips, func(ip string) bool {
		ip, _, _ = strings.Cut(ip, "%")
		return remote.IP.Equal(net.ParseIP(ip))
	}) {
		return false
	}
	_ = c.Close() // it may have broken before
	return true
}

func (d *Dialer) noteLookup() {
	if address := d.address.Load(); address != nil && d.LookedUp != nil {
		d.LookedUp(d.tcp().Several(*address))
	}
}

func (d *Dialer) tcp() *TCP { return cmp.Or(d.TCP, &d.own) }

func (d *Dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); err != nil && host != "" {
		d.address.Store(&address)
		d.name.Store(&host)
	}
	c, err := d.tcp().dial(ctx, address, d.patience(), d.noteLookup)
	if err != nil {
		d.noteTimeout(err)
		d.problem.Store(unreachable(err))
		return nil, err
	}
	_ = c.SetReadDeadline(d.deadline()) // Read has the error of a broken connection
	observed := &observedConn{Conn: c, dialer: d, address: address}
	d.conn.Store(observed)
	return observed, nil
}

// unreachable has the innermost reason of a failure, such as "connection refused".
func unreachable(err error) *kverr.Error {
	number, isErrno := errors.AsType[syscall.Errno](err)
	dns, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case isErrno && IsRefused(number): // Windows has a long sentence for it
		return kverr.ErrUnreachable.Withf("connection refused").WithCause(number)
	case isErrno:
		return kverr.ErrUnreachable.Withf("%v", number).WithCause(number)
	case isDNS:
		return kverr.ErrUnreachable.Withf("DNS lookup failed: %s", dns.Err)
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return kverr.ErrUnreachable.Withf("connection timed out")
	default:
		return kverr.ErrUnreachable.Withf("%v", err)
	}
}

// observedConn shows the first bytes from the server to the dialer.
type observedConn struct {
	net.Conn
	dialer  *Dialer
	address string // as it was dialed
	first   sync.Once
	suspect atomic.Bool // the first bytes have shown a problem
}

// Read implements net.Conn.
func (c *observedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 || err != nil {
		c.first.Do(func() {
			c.dialer.noteTimeout(err)
			_ = c.SetReadDeadline(time.Time{})
			overTLS := c.dialer.TLS != nil
			refusal := parseRefusal(b[:n]).problem(c.address, overTLS)
			c.dialer.refusal.Store(refusal)
			p := cmp.Or(refusal, recognize(b[:n], overTLS))
			if n == 0 && !errors.Is(err, io.EOF) && !IsReset(err) {
				p = kverr.ErrUnreachable.Withf("the server accepts connections but does not respond")
			}
			if c.suspect.Store(p != nil); p != nil || !overTLS { // otherwise the handshake decides
				c.dialer.problem.Store(p)
			}
		})
	}
	return n, err
}

// recognize returns the problem of a server whose first bytes are b; b is empty if it closed the connection.
func recognize(b []byte, overTLS bool) *kverr.Error {
	const settings = 4                                                  // a gRPC server begins with a SETTINGS frame: length (3 bytes), type (RFC 9113, 3.4)
	isTLS := len(b) >= 2 && (b[0] == 0x15 || b[0] == 0x16) && b[1] == 3 // an alert or a handshake
	switch {
	case len(b) == 0 && overTLS:
		return kverr.ErrUnreachable.Withf("the server closed the connection: it may have too many connections, not use TLS, or require a client certificate")
	case len(b) == 0: // many TLS servers close such a connection without an alert
		return kverr.ErrUnreachable.Withf("the server closed the connection").WithCause(kverr.Advise(
			errors.New("it may have too many connections, require TLS, or not be a kv node"),
			"For an etcd with TLS, give the file of its CA with -cacert, or write https:// before the address. "+
				"Otherwise check the address.",
		))
	case overTLS && !isTLS:
		return kverr.ErrUntrusted.Withf("the server does not use TLS")
	case overTLS:
		return nil
	case isTLS:
		return kverr.ErrUnauthenticated.Withf("the server requires TLS and credentials")
	case bytes.HasPrefix(b, []byte("HTTP/")):
		return kverr.ErrNotKV.Withf("the server speaks HTTP/1, so it is not a kv node")
	case len(b) >= 4 && b[3] != settings:
		return kverr.ErrNotKV.Withf("the server does not speak gRPC, so it is not a kv node")
	default:
		return nil
	}
}

// observedTLS reports the results of handshakes to the dialer.
type observedTLS struct {
	credentials.TransportCredentials
	dialer *Dialer
}

// ClientHandshake implements credentials.TransportCredentials.
func (t observedTLS) ClientHandshake(ctx context.Context, authority string, plain net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secure, info, err := t.TransportCredentials.ClientHandshake(ctx, authority, plain)
	switch c, _ := plain.(*observedConn); {
	case c != nil && c.suspect.Load():
	case err == nil:
		t.dialer.problem.Store(nil)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		t.dialer.problem.Store(untrusted(err))
	case errors.Is(err, kverr.ErrUntrusted):
		t.dialer.problem.Store(kverr.From(err))
	case ctx.Err() == nil:
		t.dialer.problem.Store(unreachable(err))
	}
	return secure, info, err
}

// Clone implements credentials.TransportCredentials.
func (t observedTLS) Clone() credentials.TransportCredentials {
	return observedTLS{t.TransportCredentials.Clone(), t.dialer}
}
