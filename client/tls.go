package client

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"kv/internal/textfile"
)

// TLSFiles are the PEM files of a TLS configuration for WithTLS, as for etcd or an external CA.
type TLSFiles struct {
	// CA has the trusted certificates; "" means those of the operating system.
	CA string
	// Cert and Key are the client's certificate and its key; both or neither.
	Cert, Key string
	// ServerName is the name in the server's certificate, if that is not the host of its address.
	ServerName string
}

// Load reads the files.
func (f TLSFiles) Load() (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: f.ServerName}
	files := make(filesWithKey)
	if f.CA != "" {
		pem, err := files.read(f.CA)
		if err != nil {
			return nil, fmt.Errorf("read the CA certificates: %w", err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate in PEM", f.CA)
		}
	}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("a client certificate needs its key: give both or neither")
	}
	if f.Cert != "" {
		cert, certErr := files.read(f.Cert)
		key, keyErr := files.read(f.Key)
		pair, invalid := tls.X509KeyPair(cert, key)
		if err := cmp.Or(certErr, keyErr, invalid); err != nil {
			return nil, fmt.Errorf("read the client certificate: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// filesWithKey has the contents of each file that has given a private key, by its name.
type filesWithKey map[string][]byte

// read reads a file, unless it has already given the key. The key comes last, so a pipe would have nothing more.
func (f filesWithKey) read(name string) ([]byte, error) {
	if pem, found := f[name]; found {
		return pem, nil
	}
	pem, err := textfile.ReadFile(name)
	if bytes.Contains(pem, []byte("PRIVATE KEY-----")) {
		f[name] = pem
	}
	return pem, err
}
