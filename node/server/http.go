package server

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"

	"kv/node/connlimit"
)

// HandleHTTP sets the handler of HTTP/1 requests to the client port, before Serve. Their contexts have a gRPC peer.
func (s *Server) HandleHTTP(h http.Handler) {
	s.http.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer connlimit.Begin(r.Context())()
		h.ServeHTTP(w, r)
	})
}

// httpPort takes the connections that speak HTTP/1 from gRPC. To gRPC it is the handshake of a connection, and to
// its http.Server a listener. So the limits of connections and TLS apply to both protocols.
type httpPort struct {
	credentials.TransportCredentials
	server *http.Server
	conns  chan net.Conn
	open   context.Context
	close  context.CancelFunc
}

func newHTTPPort(logger *slog.Logger) *httpPort {
	p := &httpPort{TransportCredentials: insecure.NewCredentials(), conns: make(chan net.Conn)}
	p.open, p.close = context.WithCancel(context.Background())
	p.server = &http.Server{
		Handler:           http.NotFoundHandler(),
		ReadHeaderTimeout: connectionTimeout,
		IdleTimeout:       5 * time.Minute,
		MaxHeaderBytes:    8 << 10,
		ErrorLog:          slog.NewLogLogger(logger.Handler(), slog.LevelError),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return peer.NewContext(ctx, &peer.Peer{Addr: c.RemoteAddr(), LocalAddr: c.LocalAddr()})
		},
	}
	return p
}

// ServerHandshake implements credentials.TransportCredentials. HTTP/2 begins with "PRI", HTTP/1 with another word.
func (p *httpPort) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	first := make([]byte, len("PRI"))
	if _, err := io.ReadFull(c, first); err != nil {
		return nil, nil, io.EOF // which gRPC does not log
	}
	c = &peekedConn{c, first}
	if string(first) == "PRI" || first[0] < 'A' || first[0] > 'Z' {
		return p.TransportCredentials.ServerHandshake(c)
	}
	select {
	case p.conns <- c:
		return nil, nil, credentials.ErrConnDispatched
	case <-p.open.Done():
		return nil, nil, io.EOF
	}
}

// Accept implements net.Listener.
func (p *httpPort) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.open.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *httpPort) Close() error {
	p.close()
	return nil
}

// Addr implements net.Listener.
func (p *httpPort) Addr() net.Addr { return new(net.TCPAddr) }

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
