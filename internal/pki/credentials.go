package pki

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"kv/internal/safefile"
	"kv/internal/textfile"
)

// Credentials are all that a user or a member needs to connect. They are immutable.
//
// Their file is PEM: the certificate with any intermediates, the private key, and then the CAs. Before them
// there may be a line with the addresses, which other programs ignore.
type Credentials struct {
	// Chain begins with the owner's certificate.
	Chain []*x509.Certificate
	Key   crypto.Signer
	// CAs are the trusted CAs; there is at least one.
	CAs []*x509.Certificate
	// Addresses are client addresses of members; may be empty.
	Addresses []string
}

const addressesPrefix = "# addresses: "

// ReadCredentials reads a credentials file.
func ReadCredentials(file string) (*Credentials, error) {
	data, err := textfile.ReadBytes(file)
	if err != nil {
		return nil, fmt.Errorf("read credentials: %w", err)
	}
	c, err := ParseCredentials(data)
	if err != nil {
		return nil, fmt.Errorf("read credentials: %s: %w", file, err)
	}
	return c, nil
}

// ParseCredentials reads the contents of a credentials file. It does not verify the certificate.
func ParseCredentials(data []byte) (*Credentials, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	data = bytes.ReplaceAll(data, []byte("\ufeff"), nil) // each of several joined files may have had the mark
	c := new(Credentials)
	if _, rest, found := bytes.Cut(data, []byte(addressesPrefix)); found {
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		c.Addresses = strings.Fields(string(line))
	}
	list := &c.Chain
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			list = &c.CAs
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		*list = append(*list, certificate)
	}
	if len(c.Chain) == 0 || len(c.CAs) == 0 {
		return nil, errors.New("expected a certificate, its private key and the certificate of the CA, in this order, as PEM")
	}
	pair, err := tls.X509KeyPair(data, data)
	if err != nil {
		return nil, err
	}
	c.Key = pair.PrivateKey.(crypto.Signer) // X509KeyPair returns no other keys
	if c.Identity() == (Identity{}) {
		return nil, ErrNoIdentity
	}
	return c, nil
}

// Leaf returns the owner's certificate.
func (c *Credentials) Leaf() *x509.Certificate { return c.Chain[0] }

// Identity returns the owner: that of IdentityOf, or else that of CommonNameUser.
func (c *Credentials) Identity() Identity {
	id, err := IdentityOf(c.Leaf())
	if err != nil {
		id, _ = CommonNameUser(c.Leaf()) // ParseCredentials has checked it
	}
	return id
}

// Verify returns nil if a certificate that a cluster has issued is for the key, is from one of the CAs, and is valid for
// a client at a time of this machine's clock.
func (c *Credentials) Verify(now time.Time) error {
	if Fingerprint(c.Leaf().PublicKey) != Fingerprint(c.Key.Public()) {
		return errors.New("the certificate is for another key")
	}
	_, err := Verify(c.Chain, c.CAs, x509.ExtKeyUsageClientAuth, now, "this machine")
	return err
}

// TLS returns what the owner presents in a handshake. It includes the CAs, for holders of tokens.
func (c *Credentials) TLS() *tls.Certificate {
	out := &tls.Certificate{PrivateKey: c.Key, Leaf: c.Leaf()}
	for _, certificate := range slices.Concat(c.Chain, c.CAs) {
		out.Certificate = append(out.Certificate, certificate.Raw)
	}
	return out
}

// Encode returns the contents of the credentials file.
func (c *Credentials) Encode() []byte {
	addresses := addressesPrefix + strings.Join(c.Addresses, " ") + "\n"
	return slices.Concat([]byte(addresses), EncodeCertificates(c.Chain...), EncodeKey(c.Key), EncodeCertificates(c.CAs...))
}

// Write saves the credentials atomically to a file, and sets its modification time. Only the owner can read a new file.
// An existing one keeps its owner, its permissions and the symbolic links to it, or is not replaced.
func (c *Credentials) Write(file string, modified time.Time) error {
	return safefile.WriteFile(file, safefile.WriteOptions{ModTime: modified, SameOwner: true}, func(w io.Writer) error {
		_, err := w.Write(c.Encode())
		return err
	})
}

// EncodeCertificates returns certificates as PEM.
func EncodeCertificates(certificates ...*x509.Certificate) (data []byte) {
	for _, c := range certificates {
		data = append(data, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return data
}

// EncodeKey returns a key from NewKey or from a file as PEM (PKCS #8).
func EncodeKey(key crypto.Signer) []byte {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		panic(err) // it encodes every type of key that package x509 parses
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}
