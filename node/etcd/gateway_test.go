package etcd_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
)

// web is a client of the gateway.
type web struct {
	t        *testing.T
	base     string
	security *tls.Config
	header   http.Header
}

// expect checks the status and the first line of a response, and returns the other lines.
func (w web) expect(request, body string, status int, contains string) *bufio.Reader {
	w.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req := must(http.NewRequestWithContext(testContext(w.t), method, w.base+path, strings.NewReader(body)))
	req.Header, req.Host = w.header, w.header.Get("Host")
	c := http.Client{Transport: &http.Transport{
		TLSClientConfig: w.security.Clone(), ForceAttemptHTTP2: true, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return testsched.TCP(w.t).Dial(ctx, address, 0)
		},
	}}
	resp := must(c.Do(req))
	w.t.Cleanup(func() { resp.Body.Close() })
	lines := bufio.NewReader(resp.Body)
	if line, _ := lines.ReadString('\n'); resp.StatusCode != status || !strings.Contains(line, contains) {
		w.t.Errorf("%s %v: %d %s, want %d with %s", request, w.header, resp.StatusCode, line, status, contains)
	}
	return lines
}

func TestGateway(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t, 1)
	w := web{t: t, base: "http://" + cluster.Addresses()[0]}
	w.expect("GET /version", "", 200, `"etcdserver":"3.`)
	events := w.expect("POST /v3/watch", `{"create_request":{"key":"aw=="}}`, 200, `"created":true`)
	w.expect("POST /v3/lease/grant", `{"TTL":3600,"ID":7}`, 200, `"ID":"7","TTL":"3600"`)
	w.expect("POST /v3/kv/put", `{"key":"aw==","value":"dg==","lease":"7"}`, 200, `"revision":"2"`)
	w.expect("POST /v3/kv/range", `{"key":"aw=="}`, 200, `"mod_revision":"2","version":"1","value":"dg=="`)
	w.expect("POST /v3/kv/txn", `{"compare":[{"key":"aw==","target":"MOD","mod_revision":2}]}`, 200, `"succeeded":true`)
	w.expect("POST /v3/lease/keepalive", `{"ID":7}`, 200, `"TTL":"3600"`)
	w.expect("POST /v3/lease/timetolive", `{"ID":8}`, 200, `"TTL":"-1"`)
	w.expect("POST /v3/lease/leases", "", 200, `[{"ID":"7"}]`)
	w.expect("POST /v3/kv/lease/revoke", `{"ID":8}`, 404, `"message":"etcdserver: requested lease not found"`)
	w.expect("POST /v3/kv/put", `{"key":`, 400, `"code":3`)
	w.expect("POST /v3/kv/txn", `{"compare":[`+strings.Repeat("{},", 1<<18), 400, "too many operations") // before it is parsed
	w.expect("POST /v3/auth/authenticate", `{"name":"any","password":"any"}`, 200, `"token":"`)
	w.expect("GET /v3/kv/put", "", 405, "")
	w.expect("GET /health?serializable=true", "", 200, `"health":"true"`)

	for name, value := range map[string]string{"Origin": w.base, "Sec-Fetch-Site": "cross-site", "Host": "rebound.example"} {
		web{t: t, base: w.base, header: http.Header{name: {value}}}.expect("POST /v3/kv/put", `{"key":"aw=="}`, 403, "")
	}

	expect(t, "an event", strings.Contains(must(events.ReadString('\n')), `"events":[{"kv":{"key":"aw=="`), true)
	must(0, cluster.Stop(testContext(t), "n1"))
	if line, _ := events.ReadString('\n'); strings.Contains(line, "events") {
		t.Errorf("a web page has written: %s", line)
	}
}

// HTTP clients open connections before they need them. The handshake would time out after 10 s.
func TestSilentConnectionDoesNotDelayStop(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	cluster := newCluster(t, 1)
	defer must(net.Dial("tcp", cluster.Addresses()[0])).Close()
	web{t: t, base: "http://" + cluster.Addresses()[0]}.expect("GET /version", "", 200, "") // both are accepted now
	began := time.Now()
	must(0, cluster.Stop(testContext(t), "n1"))
	if took := time.Since(began); took > 8*time.Second {
		t.Errorf("stopping took %v", took)
	}
}

// A supervisor must not restart a node because it has no cluster yet.
func TestWaitingNodeIsAlive(t *testing.T) {
	t.Parallel()
	listen := func() net.Listener { return must(net.Listen("tcp", "127.0.0.1:0")) }
	n := must(node.Open(node.Config{DataDir: t.TempDir(), KVListener: listen(), RaftListener: listen()}))
	defer n.Kill()
	web{t: t, base: "http://" + n.KVAddress()}.expect("GET /livez", "", 200, "ok")
}

// HAProxy's health check is HTTP/1.0 without a Host.
func TestHealthCheckWithoutHost(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		address := newCluster(t, 1).Addresses()[0]
		for request, want := range map[string]int{
			"GET /health HTTP/1.0":                             200,
			"GET /readyz HTTP/1.0":                             200,
			"GET /health HTTP/1.0\r\nOrigin: http://a.example": 403,
		} {
			conn := must(testsched.TCP(t).Dial(t.Context(), address, 0))
			must(conn.Write([]byte(request + "\r\n\r\n")))
			expect(t, request, must(http.ReadResponse(bufio.NewReader(conn), nil)).StatusCode, want)
			conn.Close()
		}
	})
}

func TestRefusalsNameTheAlternative(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		w := web{t: t, base: "http://" + newCluster(t, 1).Addresses()[0]}
		w.header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
		w.expect("GET /v3/watch", "", 405, "kv does not support WebSocket: use gRPC, or POST")
		w.header.Set("Origin", w.base) // as most libraries do, also outside a browser
		w.expect("GET /v3/watch", "", 405, "kv does not support WebSocket")
	})
}
