package programs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"
)

// block returns the block that begins with a comment, from the manual or from the README of these examples.
func block(t *testing.T, comment string) string {
	return blockAfter(t, "# "+comment)
}

// blockAfter returns the rest of a block of the manual that follows some whole lines.
func blockAfter(t *testing.T, lines string) string {
	manual, err := os.ReadFile("../../../docs/use/etcd.md")
	require.NoError(t, err)
	readme, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	_, rest, found := strings.Cut(string(manual)+string(readme), "\n"+lines+"\n")
	require.True(t, found, "neither docs/use/etcd.md nor the README has a block after %q", lines)
	text, _, _ := strings.Cut(rest, "```")
	return text
}

// The proxies run with the configurations of the manual, at other ports.
func TestProxies(t *testing.T) {
	haproxy, traefik := block(t, "haproxy.cfg"), blockAfter(t, "Start Traefik:\n\n```")
	tcpRouter := block(t, "kv.yml, with a TCP router")
	// HAProxy ends the client's connection, and offers both versions of HTTP to the members.
	terminating := strings.NewReplacer("mode tcp", "mode http", ":2379", ":2379 proto h2",
		"default-server check", "default-server check ssl alpn h2,http/1.1 ca-file ca.pem crt proxy.pem")
	checkWithTLS := strings.NewReplacer("  default-server check\n", block(t, "haproxy.cfg, in a secured cluster"))
	for name, p := range map[string]proxy{
		"HAProxy, open":    {config: haproxy},
		"HAProxy, secured": {config: checkWithTLS.Replace(haproxy), secured: true, passesTLS: true},
		"HAProxy, secured, in HTTP mode": {
			config: terminating.Replace(haproxy), secured: true, curlFlags: "--http2-prior-knowledge",
		},
		"Traefik, open, TCP":    {command: traefik, config: tcpRouter},
		"Traefik, secured, TCP": {command: traefik, config: tcpRouter, secured: true, passesTLS: true},
		"Traefik, open":         {command: traefik, config: block(t, "kv.yml, for an open cluster")},
		"Traefik, secured":      {command: traefik, config: block(t, "kv.yml, for a secured cluster"), secured: true},
	} {
		t.Run(name, p.test)
	}
}

type proxy struct {
	command, config    string // HAProxy has no command
	secured, passesTLS bool
	curlFlags          string
}

// start starts the proxy at the endpoint of a client, and returns that client.
func (p proxy) start(c *cluster, cfg clientv3.Config) *clientv3.Client {
	address := cfg.Endpoints[0]
	ports := strings.NewReplacer("127.0.0.1:2379", address, "\\\n", "",
		"127.0.0.1:8080", c.addresses[0], "127.0.0.1:8081", c.addresses[1], "127.0.0.1:8082", c.addresses[2])
	// Traefik would look for updates on the internet.
	file, command := "kv.yml", ports.Replace(p.command)+" --global.checkNewVersion=false"
	if p.command == "" {
		file, command = "haproxy.cfg", "haproxy -db -f haproxy.cfg"
	}
	configure := func(text string) {
		require.NoError(c.t, os.WriteFile(filepath.Join(c.dir, file), []byte(text), 0o600))
	}
	program, args, _ := strings.Cut(command, " ")
	if p.command == "" || p.passesTLS {
		configure(ports.Replace(p.config))
		c.start(program, args)
		return c.connect(cfg)
	}

	// Traefik accepts connections before it has read its routers, and answers them itself. An empty file prolongs
	// that moment until the client has connected. With TLS, the client would refuse Traefik's certificate.
	configure("")
	c.start(program, args)
	etcd := c.connect(cfg)
	c.await("Traefik's own answer", func(ctx context.Context) error {
		_, err := etcd.Get(ctx, "app/a")
		if grpcstatus.Code(err) != codes.Unimplemented { // gRPC's code for HTTP's 404
			return fmt.Errorf("a get returns the error %v", err)
		}
		return nil
	})
	configure(ports.Replace(p.config))
	return etcd
}

func (p proxy) test(t *testing.T) {
	c, ctx := newCluster(t, p.secured), t.Context()
	if p.secured {
		c.kv("user add proxy -read app/ -write app/ -valid 8760h -out proxy.pem")
		require.NoError(t, os.WriteFile(filepath.Join(c.dir, "ca.pem"), []byte(c.kv("whoami -ca")+"\n"), 0o600))
	}
	address := "127.0.0.1:" + freePort(t)
	cfg, curl := clientv3.Config{Endpoints: []string{address}}, p.curlFlags+" http://"+address
	if p.passesTLS {
		cfg.TLS, curl = c.security(), "--cacert ca.pem --cert proxy.pem https://"+address
	}
	etcd := p.start(c, cfg)
	c.await("the proxy", func(ctx context.Context) error {
		_, err := etcd.Get(ctx, "app/a")
		return err
	})
	watch := etcd.Watch(ctx, "app/a", clientv3.WithCreatedNotify())
	require.True(t, receive(t, watch).Created)

	// use makes each kind of call, often enough to reach each member.
	use := func(stage string) {
		for i := range 3 {
			value := fmt.Sprint(stage, i, strings.Repeat(".", 500_000))
			lease, err := etcd.Grant(ctx, 60)
			require.NoError(t, err)
			_, err = etcd.Put(ctx, "app/a", value, clientv3.WithLease(lease.ID))
			require.NoError(t, err)
			_, err = etcd.KeepAliveOnce(ctx, lease.ID)
			require.NoError(t, err)
			event := receive(t, watch)
			require.NoError(t, event.Err())
			require.True(t, string(event.Events[0].Kv.Value) == value, "the watch has another value")
			_, err = etcd.Revoke(ctx, 1)
			require.ErrorIs(t, err, rpctypes.ErrLeaseNotFound)
			const count = `/v3/kv/range -d {"key":"YXBwL2E=","count_only":true}`
			out, err := c.command("curl", "-fsS "+curl+count).CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Contains(t, string(out), `"count":"1"`)
		}
	}
	use("before")
	const page = "/etcdserverpb.KV/Put -d x -H Content-Type:application/grpc -H Origin:http://a.example"
	out, _ := c.command("curl", "-sS "+curl+page).CombinedOutput()
	require.Contains(t, string(out), "kv does not answer requests from web pages")
	if p.secured {
		_, err := etcd.Put(ctx, "other", "")
		require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
	}

	// Each member restarts, so the watch loses its own. Then one stays down, which the health checks must find.
	c.restartEach()
	c.stop(0)
	c.await("the health checks", func(ctx context.Context) error {
		for range 6 {
			if err := c.command("curl", "-fsS "+curl+"/health").Run(); err != nil {
				return err
			}
			if _, err := etcd.Put(ctx, "app/b", ""); err != nil {
				return err
			}
		}
		return nil
	})
	use("after")
}

func (c *cluster) security() *tls.Config {
	file := filepath.Join(c.dir, "proxy.pem")
	certificate, err := tls.LoadX509KeyPair(file, file)
	require.NoError(c.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.kv("whoami -ca")))
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}}
}
