package server_test

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/test/bufconn"

	"kv/node/connlimit"
	"kv/node/server"
)

// proxyListener accepts connections as package auth does from a caller that offers both versions of HTTP.
type proxyListener struct{ *bufconn.Listener }

type proxyConn struct{ net.Conn }

type proxyAddress struct{ net.Addr }

func (l proxyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return proxyConn{c}, err
}

func (c proxyConn) LocalAddr() net.Addr { return proxyAddress{c.Conn.LocalAddr()} }

// SetDeadline is late, as on a busy machine. gRPC calls it after the handshake, and net/http must wait for that.
func (c proxyConn) SetDeadline(t time.Time) error {
	time.Sleep(time.Millisecond)
	return c.Conn.SetDeadline(t)
}

func (proxyAddress) OffersHTTP1() bool { return true }

// dialAsProxy returns a connection to a new server that has only a handler for HTTP.
func dialAsProxy(t *testing.T, limits connlimit.Limits, h http.HandlerFunc) net.Conn {
	s := server.New(&server.Gate{
		Limits: server.DefaultLimits, Admission: server.NewAdmission(server.Bounds{}, nil), Logger: slog.Default(),
	}, nil, limits)
	s.HandleHTTP(h)
	l := proxyListener{bufconn.Listen(64 << 10)}
	go s.Serve(l)
	c, err := l.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		if err := s.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return c
}

// post returns once the response has begun.
func post(t *testing.T, c *http.ClientConn, path string, header http.Header, body []byte) *http.Response {
	t.Helper()
	req, _ := http.NewRequestWithContext(t.Context(), "POST", "http://kv"+path, bytes.NewReader(body))
	maps.Copy(req.Header, header)
	resp, err := c.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func clientOf(t *testing.T, c net.Conn) *http.ClientConn {
	transport := &http.Transport{
		Protocols:   new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return c, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	client, err := transport.NewClientConn(t.Context(), "http", "kv:80")
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// A proxy's connection always has open watches, and carries any amount of JSON over time.
func TestBodiesThatWereReadHoldNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(t, dialAsProxy(t, connlimit.Limits{Bytes: 4 << 20}, func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
		}))
		open, _ := io.Pipe()
		req, _ := http.NewRequestWithContext(t.Context(), "POST", "http://kv/open", open)
		go c.RoundTrip(req)
		time.Sleep(time.Second) // until the handler has the request
		for range 8 {
			post(t, c, "/v3/kv/put", nil, make([]byte, 1<<20)).Body.Close()
		}
	})
}

func TestRefusalWaitsForTheBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(t, dialAsProxy(t, connlimit.Limits{}, http.NotFound))
		body := bytes.NewReader(make([]byte, 2<<20))
		req, _ := http.NewRequestWithContext(t.Context(), "POST", "http://kv/", body)
		if _, err := c.RoundTrip(req); err != nil || body.Len() > 0 {
			t.Errorf("%d bytes were not sent: %v", body.Len(), err)
		}
		req.Body, _ = io.Pipe() // which never ends
		if _, err := c.RoundTrip(req); err != nil {
			t.Error(err)
		}
	})
}

func TestCallRateOfHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(t, dialAsProxy(t, connlimit.Limits{CallRate: 10}, http.NotFound))
		begin := time.Now()
		for range 50 {
			post(t, c, "/", nil, nil).Body.Close()
		}
		if took := time.Since(begin); took < 3*time.Second {
			t.Errorf("50 calls took %v", took)
		}
		time.Sleep(time.Second) // until the server reads again
	})
}

// The handler for HTTP refuses web pages, so it must see their requests.
func TestWebPagesAreNotRelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(t, dialAsProxy(t, connlimit.Limits{}, http.NotFound))
		header := http.Header{"Content-Type": {"application/grpc"}, "Origin": {"https://a.example"}}
		resp := post(t, c, "/grpc.health.v1.Health/Check", header, make([]byte, 5))
		if resp.Body.Close(); resp.StatusCode != http.StatusNotFound {
			t.Errorf("gRPC has answered: %s", resp.Status)
		}
	})
}

// The deadline of a stream cannot end a write to a full socket, and a caller that keeps sending is not pinged.
func TestCallerThatDoesNotReadLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		written := make(chan error, 1)
		c := dialAsProxy(t, connlimit.Limits{}, func(w http.ResponseWriter, _ *http.Request) {
			http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
			_, err := w.Write(make([]byte, 1<<20))
			written <- err
		})
		var headers bytes.Buffer
		for name, value := range map[string]string{":method": "GET", ":scheme": "http", ":path": "/"} {
			hpack.NewEncoder(&headers).WriteField(hpack.HeaderField{Name: name, Value: value, Sensitive: true})
		}
		io.WriteString(c, http2.ClientPreface)
		f := http2.NewFramer(c, c)
		f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		f.WriteWindowUpdate(0, 1<<30)
		f.WriteHeaders(http2.HeadersFrameParam{
			StreamID: 1, BlockFragment: headers.Bytes(), EndStream: true, EndHeaders: true,
		})
		for range 12 {
			time.Sleep(10 * time.Second)
			f.WriteWindowUpdate(0, 1)
		}
		if len(written) == 0 {
			t.Error("the handler still holds its response after two minutes")
		}
	})
}

func TestCallerThatDoesNotFinishItsHeadersLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := dialAsProxy(t, connlimit.Limits{}, http.NotFound)
		io.WriteString(c, "GET / HTTP/1.1\r\n")
		c.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := io.ReadAll(c); err != nil {
			t.Errorf("the connection is still open after a minute: %v", err)
		}
	})
}

func TestHijackClearsDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := dialAsProxy(t, connlimit.Limits{}, func(w http.ResponseWriter, _ *http.Request) {
			control := http.NewResponseController(w)
			control.SetReadDeadline(time.Now().Add(time.Second))
			hijacked, _, err := control.Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer hijacked.Close()
			io.CopyN(hijacked, hijacked, 4)
		})
		io.WriteString(c, "POST / HTTP/1.1\r\nHost: kv\r\nContent-Length: 4\r\n\r\n")
		time.Sleep(time.Minute)
		io.WriteString(c, "late")
		if echo, err := io.ReadAll(c); string(echo) != "late" {
			t.Errorf("the handler has answered %q: %v", echo, err)
		}
	})
}
