package client_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"kv/client"
	"kv/internal/test/must"
	"kv/node/nodetest/slowlink"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// authority signs certificates for a test.
type authority struct {
	t    *testing.T
	dir  string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t, dir: t.TempDir()}
	a.cert, a.key = a.sign("ca", &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return a
}

// sign makes a certificate, and writes NAME.crt and NAME.key.
func (a *authority) sign(name string, c *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must.NoError(a.t, err)
	c.SerialNumber, c.Subject = big.NewInt(time.Now().UnixNano()), pkix.Name{CommonName: name}
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, signer)
	must.NoError(a.t, err)
	secret, err := x509.MarshalECPrivateKey(key)
	must.NoError(a.t, err)
	for file, block := range map[string]*pem.Block{name + ".crt": {Type: "CERTIFICATE", Bytes: der}, name + ".key": {Type: "EC PRIVATE KEY", Bytes: secret}} {
		must.NoError(a.t, os.WriteFile(a.path(file), pem.EncodeToMemory(block), 0o600))
	}
	cert, err := x509.ParseCertificate(der)
	must.NoError(a.t, err)
	return cert, key
}

func (a *authority) path(file string) string { return filepath.Join(a.dir, file) }

// newTLSMember is a member behind TLS that wants a certificate of its clients.
func newTLSMember(t *testing.T, a *authority) *member {
	t.Helper()
	a.sign("server", &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: []string{"kv.test"}})
	pair, err := tls.LoadX509KeyPair(a.path("server.crt"), a.path("server.key"))
	must.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	l, err := testsched.TCP(t).Listen("127.0.0.1:0")
	must.NoError(t, err)
	m := &member{name: "n1", address: l.Addr().String(), cluster: "c", served: make(chan error, 1)}
	m.server = grpc.NewServer(grpc.Creds(credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert})))
	kvv1.RegisterKVServer(m.server, m)
	kvv1.RegisterClusterServer(m.server, m)
	go func() { m.served <- m.server.Serve(l) }()
	t.Cleanup(m.stop)
	return m
}

func TestTLSWithAClientCertificate(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testTLSWithAClientCertificate)
}

func testTLSWithAClientCertificate(t *testing.T) {
	a := newAuthority(t)
	m := newTLSMember(t, a)
	a.sign("me", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	get := func(change func(*tls.Config)) error {
		cfg := a.config(t, "me")
		change(cfg)
		c := newClient(t, []string{m.address}, client.WithTLS(cfg), client.WithConnectTimeout(time.Millisecond))
		_, err := c.Get(within(t, 30*time.Second), "k")
		return err
	}
	must.NoError(t, get(func(*tls.Config) {}))
	must.NoError(t, get(func(cfg *tls.Config) { cfg.ServerName = "kv.test" }))
	for what, c := range map[string]struct {
		change func(*tls.Config)
		says   string
	}{
		"another name":      {func(cfg *tls.Config) { cfg.ServerName = "other.test" }, "other.test"},
		"no trust":          {func(cfg *tls.Config) { cfg.RootCAs = x509.NewCertPool() }, "certificate"},
		"no certificate":    {func(cfg *tls.Config) { cfg.Certificates = nil }, ""},
		"another authority": {func(cfg *tls.Config) { cfg.RootCAs = newAuthority(t).config(t, "ca").RootCAs }, "certificate"},
	} {
		if err := get(c.change); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// The handshakes of TLS and HTTP/2 take more than a second here.
func TestTLSOnASlowLink(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	a := newAuthority(t)
	link, err := slowlink.Listen("127.0.0.1:0", newTLSMember(t, a).address, 550*time.Millisecond)
	must.NoError(t, err)
	defer link.Close()
	a.sign("me", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	c := newClient(t, []string{link.Addr()}, client.WithTLS(a.config(t, "me")), client.WithTimeout(time.Minute))
	_, err = c.Get(t.Context(), "k")
	must.NoError(t, err)
}

// config trusts the authority, and has the certificate with that name.
func (a *authority) config(t *testing.T, name string) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(a.path(name+".crt"), a.path(name+".key"))
	must.NoError(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}}
}

func TestTLSMismatch(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testTLSMismatch)
}

func testTLSMismatch(t *testing.T) {
	a := newAuthority(t)
	cfg := a.config(t, "ca")
	c := newClient(t, []string{newMember(t, "n1").address}, client.WithTLS(cfg), client.WithConnectTimeout(time.Millisecond))
	if _, err := c.Get(within(t, 30*time.Second), "k"); err == nil || !strings.Contains(err.Error(), "TLS") {
		t.Errorf("TLS with a member that speaks none: %v", err)
	}
	two := []string{newMember(t, "n2").address, newMember(t, "n3").address}
	c = newClient(t, two, client.WithTLS(cfg), client.WithConnectTimeout(time.Millisecond))
	if _, err := c.Get(within(t, 30*time.Second), "k"); !saysOnce(err, "the server does not use TLS", two[0], two[1]) {
		t.Errorf("TLS with two members that speak none: %v", err)
	}
	plain := newClient(t, []string{newTLSMember(t, a).address}, client.WithConnectTimeout(time.Millisecond))
	if _, err := plain.Get(within(t, 30*time.Second), "k"); err == nil || !strings.Contains(err.Error(), "TLS") {
		t.Errorf("no TLS with a member that wants it: %v", err)
	}
}

// The client of an open cluster goes on if a secured node has taken the address of a member.
func TestSecuredNodeAtAFormerAddress(t *testing.T) {
	t.Parallel()
	stranger, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	defer stranger.Close()
	go func() {
		for c, err := stranger.Accept(); err == nil; c, err = stranger.Accept() {
			defer c.Close()
			c.Write([]byte{21, 3, 3, 0, 2, 2, 70}) // an alert of TLS
			c.(*net.TCPConn).CloseWrite()
		}
	}()
	m := newMember(t, "n1")
	m.script(func(m *member) {
		m.put = func(context.Context) (*kvv1.PutResponse, error) {
			if m.puts.Load() == 1 {
				return nil, kverr.ErrNotLeader.WithLeader(kverr.Leader{Name: "n2", Address: stranger.Addr().String(), Term: 2})
			}
			return &kvv1.PutResponse{Header: m.header()}, nil
		}
	})
	if _, err := newClient(t, []string{m.address}).Put(within(t, time.Minute), "k", nil); err != nil {
		t.Fatal(err)
	}
}

func TestTLSFiles(t *testing.T) {
	t.Parallel()
	a := newAuthority(t)
	m := newTLSMember(t, a)
	a.sign("me", &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	good := client.TLSFiles{CA: a.path("ca.crt"), Cert: a.path("me.crt"), Key: a.path("me.key"), ServerName: "kv.test"}
	cfg, err := good.Load()
	must.NoError(t, err)
	onlyOwn := x509.NewCertPool()
	onlyOwn.AddCert(a.cert)
	if !cfg.RootCAs.Equal(onlyOwn) || cfg.InsecureSkipVerify {
		t.Error("a client must trust the CA that it was given, and no other")
	}
	_, err = newClient(t, []string{m.address}, client.WithTLS(cfg)).Get(within(t, time.Minute), "k")
	must.NoError(t, err)
	for _, files := range []client.TLSFiles{
		{CA: a.path("none")}, {CA: a.path("me.key")},
		{Cert: a.path("me.crt")}, {Cert: a.path("me.crt"), Key: a.path("ca.key")},
	} {
		if _, err := files.Load(); err == nil {
			t.Errorf("%+v is loaded", files)
		}
	}
}
