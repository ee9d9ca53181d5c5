package server

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/test/bufconn"

	"kv/node/bounds"
	"kv/node/connlimit"
)

// A caller that offers both HTTP/2 and HTTP/1.1 in its TLS handshake may be curl, which sends JSON, or a proxy, which
// sends JSON and gRPC on one connection. gRPC's server cannot share a connection. So net/http serves it, and relays
// the gRPC calls to gRPC's server over a connection in memory.
//
// That connection has the addresses of the real one, by which packages auth and connlimit find the connection of a
// call. So a relayed call has the same caller and the same limits as any other. grpc.Server.ServeHTTP would not do:
// it hides those addresses, reads requests without flow control, and cannot stop gracefully.

// sharedConn is a connection of net/http that may have gRPC calls, too.
type sharedConn struct {
	net.Conn
	relay *http.Transport
	close context.CancelFunc // closes the connection in memory
}

// sharedKey is the key of the sharedConn in the context of a request.
type sharedKey struct{}

// share returns a connection whose gRPC calls are relayed.
func (p *httpPort) share(c net.Conn) *sharedConn {
	open, cancel := context.WithCancel(withPeer(context.Background(), c))
	relay := &http.Transport{
		Protocols:          new(http.Protocols),
		HTTP2:              &http.HTTP2Config{MaxReceiveBufferPerStream: bounds.RelayBuffer},
		MaxConnsPerHost:    1,
		DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			near, far := pipe()
			connlimit.Hold(open, bounds.RelayConn)
			context.AfterFunc(open, func() { _ = near.Close() })
			if !p.relayed.push(relayedConn{far, c}) {
				return nil, net.ErrClosed
			}
			return near, nil
		},
	}
	relay.Protocols.SetUnencryptedHTTP2(true)
	return &sharedConn{c, relay, cancel}
}

// Close implements net.Conn.
func (c *sharedConn) Close() error {
	c.close()
	return c.Conn.Close()
}

// pipe is net.Pipe with buffers, because both sides of HTTP/2 write before they read.
func pipe() (near, far net.Conn) {
	l, accepted := bufconn.Listen(bounds.RelayPipe), make(chan net.Conn)
	go func() {
		c, _ := l.Accept() // neither end fails while l is open
		accepted <- c
	}()
	near, _ = l.Dial()
	return near, <-accepted
}

// relayedConn is gRPC's end of a connection in memory.
type relayedConn struct {
	net.Conn
	real net.Conn
}

// LocalAddr implements net.Conn.
func (c relayedConn) LocalAddr() net.Addr { return c.real.LocalAddr() }

// RemoteAddr implements net.Conn.
func (c relayedConn) RemoteAddr() net.Addr { return c.real.RemoteAddr() }

// isGRPC leaves out the requests of web pages, which the handler refuses. Browsers send an Origin with each POST.
func isGRPC(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") && r.Header["Origin"] == nil
}

// relayCall passes a call to gRPC's server, and its response back.
func relayCall(w http.ResponseWriter, r *http.Request) {
	c, shared := r.Context().Value(sharedKey{}).(*sharedConn)
	if !shared || r.ProtoMajor < 2 {
		const advice = "gRPC needs HTTP/2: set the proxy to use HTTP/2 (h2 or h2c) for its connections to kv"
		http.Error(w, advice, http.StatusHTTPVersionNotSupported)
		return
	}
	defer connlimit.Hold(r.Context(), bounds.RelayCall)()
	call := r.Clone(r.Context())
	call.RequestURI, call.URL.Scheme, call.URL.Host = "", "http", "kv"
	resp, err := c.relay.RoundTrip(call)
	if err != nil {
		w.Header().Set("Content-Type", "application/grpc")
		setUnavailable(w.Header(), "")
		return
	}
	defer resp.Body.Close()
	maps.Copy(w.Header(), resp.Header)
	w.WriteHeader(resp.StatusCode)
	if resp.Header.Get("Grpc-Status") != "" { // these headers must end the stream, so they are not flushed
		return
	}
	body := flushingWriter{w}
	if _, err = body.Write(nil); err == nil { // the client may wait for the headers
		_, err = io.CopyBuffer(body, resp.Body, make([]byte, bounds.RelayBuffer))
	}
	if err != nil {
		setUnavailable(w.Header(), http.TrailerPrefix)
		return
	}
	for name, values := range resp.Trailer {
		w.Header()[http.TrailerPrefix+name] = values
	}
}

// setUnavailable ends a call with the code that a client gives to a lost connection.
func setUnavailable(h http.Header, prefix string) {
	h.Set(prefix+"Grpc-Status", strconv.Itoa(int(codes.Unavailable)))
	h.Set(prefix+"Grpc-Message", "the server has closed the connection")
}

// flushingWriter sends each write at once.
type flushingWriter struct{ to http.ResponseWriter }

// Write implements io.Writer.
func (w flushingWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	if err != nil {
		return n, err
	}
	return n, http.NewResponseController(w.to).Flush()
}
