package etcd_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
)

// secured is a secured cluster of one.
type secured struct {
	*node.Node
	cluster *testcluster.Cluster
	admin   *client.Client
}

func newSecured(t *testing.T, tune ...func(*node.Config)) secured {
	c := testcluster.Start(t, 1, tune...)
	return secured{c.Nodes[0].Node, c, c.Admin()}
}

// addUser returns the TLS configuration of a new user.
func (s secured) addUser(name string, grants client.Grants) *tls.Config {
	credentials := s.cluster.AddUser(name, grants)
	roots := x509.NewCertPool()
	roots.AddCert(credentials.CAs[0])
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{*credentials.TLS()}}
}

func grantsOf(prefix string) client.Grants {
	return client.Grants{Read: []string{prefix}, Write: []string{prefix}}
}

// A proxy offers both versions of HTTP, and sends JSON and gRPC on one connection.
func TestGRPCAndJSONShareAConnection(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n, dials := newSecured(t), 0
		proxy := &http.Transport{
			TLSClientConfig: n.addUser("app", grantsOf("app/")), ForceAttemptHTTP2: true,
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				dials++
				return testsched.TCP(t).Dial(ctx, address, 0)
			},
		}
		defer proxy.CloseIdleConnections()
		post := func(path, contentType, body string) (*http.Response, string) {
			req := must(http.NewRequest("POST", "https://"+n.KVAddress()+path, strings.NewReader(body)))
			req.Header.Set("Content-Type", contentType)
			resp := must(proxy.RoundTrip(req))
			defer resp.Body.Close()
			return resp, string(must(io.ReadAll(resp.Body)))
		}
		const get = "\x00\x00\x00\x00\x07\x0a\x05app/a" // a message of gRPC with the key
		for range 2 {
			resp, _ := post("/v3/kv/put", "application/json", `{"key":"YXBwL2E=","value":"Ymx1ZQ=="}`)
			expect(t, "JSON", resp.Proto+" "+resp.Status, "HTTP/2.0 200 OK")
			resp, body := post("/etcdserverpb.KV/Range", "application/grpc", get)
			expect(t, "gRPC", resp.Trailer.Get("Grpc-Status"), "0")
			expect(t, "its value", strings.Contains(body, "blue"), true)
		}
		expect(t, "connections", dials, 1)
	})
}

func TestRelayedCalls(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newSecured(t)
		user := n.addUser("app", grantsOf("app/"))
		user.NextProtos = []string{"h2", "http/1.1"}
		stranger := connect(t, n.Node, &tls.Config{RootCAs: user.RootCAs, NextProtos: user.NextProtos})
		for _, method := range methods() {
			expect(t, method, status.Code(stranger.call(method)), codes.Unauthenticated)
		}
		c, key := connect(t, n.Node, user), []byte("app/a")
		_, err := c.Put(c.ctx, &pb.PutRequest{Key: []byte("other")})
		expect(t, "a foreign key", err, rpctypes.ErrGRPCPermissionDenied)

		s := c.watch()
		s.create(&pb.WatchCreateRequest{Key: key}).next()
		w := web{t: t, base: "https://" + n.KVAddress(), security: user}
		json := w.expect("POST /v3/watch", `{"create_request":{"key":"YXBwL2E="}}`, 200, `"created":true`)
		time.Sleep(45 * time.Second) // longer than the timeouts of a transfer and of a ping
		large := bytes.Repeat([]byte("v"), 1<<20)
		c.put("app/a", string(large))
		expect(t, "an event", bytes.Equal(s.next().GetEvents()[0].GetKv().GetValue(), large), true)
		expect(t, "an event as JSON", strings.Contains(must(json.ReadString('\n')), `"events"`), true)

		n.Stop(c.ctx)
		expect(t, "the end of a watch", status.Code(errOf(s.Recv())), codes.Unavailable)
	})
}

func TestGRPCOverHTTP1IsExplained(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		w := web{t: t, base: "http://" + newCluster(t, 1).Addresses()[0]}
		w.header = http.Header{"Content-Type": {"application/grpc"}}
		w.expect("POST /etcdserverpb.KV/Range", "", 505, "gRPC needs HTTP/2")
	})
}
