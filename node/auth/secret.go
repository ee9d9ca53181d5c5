package auth

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/internal/pki"
	"kv/internal/textfile"
)

// This file is the file of `kv secret`, and the proof that both ends of a connection have it.
//
// The file has the cluster's CA, unless that is external, and a join secret. A removed member keeps the CA, so only the
// join secret shows who may create a cluster or join it. It is never sent: an Ed25519 key is derived from it, and both
// sides of a TLS 1.3 handshake present that key and accept no other. So each signs the transcript of this one
// connection, the server first.

const (
	header = "# The secret of a kv cluster. Whoever has this file is an admin.\n"
	// prefix begins the line with the join secret. That line is the last one and has a fixed length, so a file that was cut
	// off is invalid.
	prefix      = "kvs1."
	secretBytes = 32
	// protocol among those that a client offers (ALPN) asks the server to prove the secret. It is never negotiated.
	protocol = "kv-secret"
)

// Secret is the contents of a file. It is immutable.
type Secret struct {
	// CA has the certificate and the key of the CA as PEM; nil with an external CA.
	CA []byte

	public      ed25519.PublicKey
	certificate *tls.Certificate
}

// NewSecret returns a file with a new join secret. ca is as in Secret.
func NewSecret(ca []byte) []byte {
	var join [secretBytes]byte
	rand.Read(join[:]) // never fails since Go 1.24
	return fmt.Appendf(nil, "%s%s%s%x\n", header, ca, prefix, join)
}

// ReadSecret reads a file.
func ReadSecret(file string) (*Secret, error) {
	data, err := textfile.ReadBytes(file)
	if err != nil && strings.Contains(file, prefix) { // the error would put the secret into a log
		return nil, errors.New("read the secret: give the path of its file, not its contents")
	} else if err != nil {
		return nil, fmt.Errorf("read the secret: %w", err)
	}
	s, err := ParseSecret(data)
	if err != nil {
		return nil, fmt.Errorf("%s is not a whole file from `kv secret`: %w", file, err)
	}
	return s, nil
}

// ParseSecret reads the contents of a file. Its errors never quote them.
func ParseSecret(data []byte) (*Secret, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	var (
		joins []string
		ca    []byte
	)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if join, ok := strings.CutPrefix(line, prefix); ok {
			joins = append(joins, join)
		} else if line != "" && line[0] != '#' {
			ca = append(ca, line+"\n"...)
		}
	}
	switch {
	case len(joins) == 0 && ca == nil:
		return nil, errors.New("it is empty")
	case len(joins) != 1:
		return nil, fmt.Errorf("it has %d lines that begin with %q instead of one", len(joins), prefix)
	case ca != nil && !isCA(ca):
		return nil, errors.New("its CA is damaged")
	}
	join, err := hex.DecodeString(joins[0])
	if err != nil || len(join) != secretBytes {
		return nil, errors.New("its join secret is incomplete or mistyped")
	}
	return derive(join, ca)
}

// isCA reports whether PEM has the certificate of a CA, its key, and no other block.
func isCA(data []byte) bool {
	pair, err := tls.X509KeyPair(data, data)
	return err == nil && pair.Leaf.IsCA && bytes.Count(data, []byte("-----BEGIN")) == 2
}

// derive returns the Secret with the key of a join secret. The certificate only carries that key: nothing else in it counts.
func derive(join, ca []byte) (*Secret, error) {
	seed, err := hkdf.Key(sha256.New, join, nil, "kv join secret: TLS key", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{NotBefore: time.Unix(0, 0), NotAfter: time.Unix(0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	certificate := &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	return &Secret{CA: ca, public: key.Public().(ed25519.PublicKey), certificate: certificate}, nil
}

// ClientTLS returns the configuration of a client that proves the secret, to a server that has proved it. It is nil, which
// means plain text, for a nil Secret.
func (s *Secret) ClientTLS() *tls.Config {
	if s == nil {
		return nil
	}
	cfg := pki.ClientTLS(nil, func(chain []*x509.Certificate) error {
		if !s.ProvedBy(chain) {
			return errors.New("it runs with another -secret, or with none")
		}
		return nil
	})
	cfg.NextProtos = []string{protocol}
	cfg.Certificates = []tls.Certificate{*s.certificate}
	return cfg
}

// ServerCertificate returns what a server presents to a client that asks for the proof. It is nil for other clients, and for
// a nil Secret.
func (s *Secret) ServerCertificate(hello *tls.ClientHelloInfo) *tls.Certificate {
	if s == nil || !slices.Contains(hello.SupportedProtos, protocol) {
		return nil
	}
	return s.certificate
}

// ProvedBy reports whether a handshake in which the other side presents a chain proves the secret, once it is complete.
func (s *Secret) ProvedBy(chain []*x509.Certificate) bool {
	return s != nil && len(chain) > 0 && s.public.Equal(chain[0].PublicKey)
}
