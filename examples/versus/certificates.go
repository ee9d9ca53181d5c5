package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"kv/internal/pki"
)

// appUser is the user of all clients of a secured cluster.
const appUser = "app"

// authority is the CA of a secured cluster. It writes NAME.crt and NAME.key into its directory.
type authority struct {
	dir string
	own tls.Certificate
}

func newAuthority(dir string) (a *authority, err error) {
	a = &authority{dir: dir}
	a.own, err = a.sign("ca", &x509.Certificate{IsCA: true, KeyUsage: x509.KeyUsageCertSign})
	return a, err
}

// files returns the files of the CA's certificate, and of the certificate and the key of a name.
func (a *authority) files(name string) (ca, cert, key string) {
	return filepath.Join(a.dir, "ca.crt"), filepath.Join(a.dir, name+".crt"), filepath.Join(a.dir, name+".key")
}

// issue issues a certificate that both kv and etcd accept, and returns the configuration of a client that has it.
func (a *authority) issue(kind pki.Kind, name string) (*tls.Config, error) {
	cert, err := a.sign(name, &x509.Certificate{
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		URIs:        []*url.URL{pki.Identity{Kind: kind, Name: name}.URI()},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	})
	roots := x509.NewCertPool()
	roots.AddCert(a.own.Leaf)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{cert}}, err
}

func (a *authority) sign(name string, c *x509.Certificate) (tls.Certificate, error) {
	c.Subject, c.BasicConstraintsValid = pkix.Name{CommonName: name}, true
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(0, 3, 0)
	key := pki.NewKey()
	parent, signer := a.own.Leaf, a.own.PrivateKey
	if c.IsCA {
		parent, signer = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), signer)
	if err != nil {
		return tls.Certificate{}, err
	}
	_, certFile, keyFile := a.files(name)
	if err := errors.Join(
		os.WriteFile(certFile, pki.EncodeCertificates(&x509.Certificate{Raw: der}), 0o600),
		os.WriteFile(keyFile, pki.EncodeKey(key), 0o600),
	); err != nil {
		return tls.Certificate{}, err
	}
	return tls.LoadX509KeyPair(certFile, keyFile)
}
