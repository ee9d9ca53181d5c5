package server

import (
	"bytes"
	"context"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"

	"kv/node/bounds"
	"kv/node/connlimit"
)

// HandleHTTP sets the handler of the requests to the client port that are not gRPC, before Serve. Their contexts have
// a gRPC peer.
func (s *Server) HandleHTTP(h http.Handler) { s.http.handler = h }

// httpPort takes the connections from gRPC that may have other requests. To gRPC it is the handshake of a connection,
// and to its http.Server a listener. So the limits of connections and TLS apply to both protocols.
type httpPort struct {
	credentials.TransportCredentials
	server  *http.Server
	handler http.Handler
	conns   *connQueue // for server
	relayed *connQueue // for gRPC; see relay.go
}

func newHTTPPort(logger *slog.Logger) *httpPort {
	p := &httpPort{
		TransportCredentials: insecure.NewCredentials(), handler: http.NotFoundHandler(),
		conns: newConnQueue(), relayed: newConnQueue(),
	}
	p.server = &http.Server{
		Handler:           p,
		ReadHeaderTimeout: connectionTimeout,
		IdleTimeout:       5 * time.Minute,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          log.New(httpLog{bounds.NewLogger(logger)}, "", 0),
		Protocols:         new(http.Protocols),
		HTTP2: &http.HTTP2Config{
			MaxReadFrameSize: 16 << 10,
			// A call that does not read its requests must not use up the window of its connection.
			MaxReceiveBufferPerStream: window / 4, MaxReceiveBufferPerConnection: 3 * window,
			SendPingTimeout: pingAfter, PingTimeout: pingTimeout,
			WriteByteTimeout: pingAfter, // the deadline of a stream cannot end a write to a full socket
		},
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(withPeer(ctx, c), sharedKey{}, c)
		},
	}
	p.server.Protocols.SetHTTP1(true)
	p.server.Protocols.SetUnencryptedHTTP2(true) // TLS is part of the listener
	return p
}

// httpLog takes the messages of net/http. Anyone can cause them with a malformed frame of HTTP/2.
type httpLog struct{ *bounds.Logger }

// Write implements io.Writer.
func (l httpLog) Write(message []byte) (int, error) {
	l.Warn("cannot serve HTTP", "error", string(bytes.TrimSpace(message)))
	return len(message), nil
}

func withPeer(ctx context.Context, c net.Conn) context.Context {
	return peer.NewContext(ctx, &peer.Peer{Addr: c.RemoteAddr(), LocalAddr: c.LocalAddr()})
}

// ServeHTTP implements http.Handler.
func (p *httpPort) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if isGRPC(r) { // which counts its own calls
		relayCall(w, r)
		return
	}
	body, end := connlimit.BeginWithBody(r.Context(), r.Body)
	defer end()
	counted := *r // net/http needs the original body
	counted.Body = body
	p.handler.ServeHTTP(w, &counted)
	if r.ProtoMajor == 2 {
		// net/http resets a stream whose request is incomplete, and curl and HAProxy then drop the refusal.
		defer time.AfterFunc(time.Second, func() { _ = body.Close() }).Stop()
		_, _ = io.Copy(io.Discard, body)
	}
}

// ServerHandshake implements credentials.TransportCredentials. HTTP/2 begins with "PRI", HTTP/1 with another word.
func (p *httpPort) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if _, relayed := c.(relayedConn); relayed {
		return p.TransportCredentials.ServerHandshake(c)
	}
	first := make([]byte, len("PRI"))
	if _, err := io.ReadFull(c, first); err != nil {
		return nil, nil, io.EOF // which gRPC does not log
	}
	accepted := c.(interface{ AfterHandshake(func()) }) // Serve accepts all connections through package connlimit
	c = &peekedConn{c, first}
	switch http2 := string(first) == "PRI"; {
	case http2 && offersHTTP1(c):
		c = p.share(c)
	case http2 || first[0] < 'A' || first[0] > 'Z':
		return p.TransportCredentials.ServerHandshake(c)
	}
	// If net/http got the connection now, gRPC could clear the deadlines that net/http sets.
	accepted.AfterHandshake(func() {
		if !p.conns.push(c) {
			_ = c.Close()
		}
	})
	return nil, nil, credentials.ErrConnDispatched
}

// offersHTTP1 reports whether the caller has offered HTTP/1.1 in a TLS handshake of package auth.
func offersHTTP1(c net.Conn) bool {
	address, ok := c.LocalAddr().(interface{ OffersHTTP1() bool })
	return ok && address.OffersHTTP1()
}

// connQueue is a listener for connections that are open already.
type connQueue struct {
	conns chan net.Conn
	open  context.Context
	close context.CancelFunc
}

func newConnQueue() *connQueue {
	q := &connQueue{conns: make(chan net.Conn)}
	q.open, q.close = context.WithCancel(context.Background())
	return q
}

// push waits until a connection is accepted. It reports false if the listener is closed.
func (q *connQueue) push(c net.Conn) bool {
	select {
	case q.conns <- c:
		return true
	case <-q.open.Done():
		return false
	}
}

// Accept implements net.Listener.
func (q *connQueue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.open.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *connQueue) Close() error {
	q.close()
	return nil
}

// Addr implements net.Listener.
func (q *connQueue) Addr() net.Addr { return new(net.TCPAddr) }

// peekedConn is a connection whose first bytes were read.
type peekedConn struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (c *peekedConn) Read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}
