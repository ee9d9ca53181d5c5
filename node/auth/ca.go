package auth

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/url"
	"time"

	"kv/internal/pki"
)

// caYears is the lifetime of a CA. It lasts as long as its cluster.
const caYears = 100

// CA is the certificate authority of a cluster. Every member has it.
type CA struct {
	Certificate *x509.Certificate
	key         crypto.Signer
}

// NewCA creates the CA of a cluster with a name.
func NewCA(cluster string, now time.Time) (*CA, error) {
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: cluster, Organization: []string{"kv cluster"}},
		NotBefore: time.Unix(0, 0), // the first member's clock may be ahead
		NotAfter:  now.AddDate(caYears, 0, 0),
		KeyUsage:  x509.KeyUsageCertSign,

		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}
	key := pki.NewKey()
	certificate, err := (&CA{template, key}).sign(template, key.Public())
	return &CA{certificate, key}, err
}

// ParseCA parses the output of Encode.
func ParseCA(data []byte) (*CA, error) {
	pair, err := tls.X509KeyPair(data, data)
	if err != nil {
		return nil, fmt.Errorf("read the CA: %w", err)
	}
	return &CA{pair.Leaf, pair.PrivateKey.(crypto.Signer)}, nil
}

// Encode returns the certificate and the private key as PEM.
func (ca *CA) Encode() []byte {
	return append(pki.EncodeCertificates(ca.Certificate), pki.EncodeKey(ca.key)...)
}

// Subject describes a certificate to issue.
type Subject struct {
	pki.Identity
	Key crypto.PublicKey
	// Hosts are the names and IP addresses of a member, for clients that check them.
	Hosts     []string
	Lifetime  time.Duration
	Renewable bool
}

// Issue returns a certificate that is valid now, and for its lifetime. Only members get server certificates.
func (ca *CA) Issue(s Subject, now time.Time) (*x509.Certificate, error) {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: s.Name},
		URIs:        []*url.URL{s.URI()},
		NotBefore:   now.Add(-pki.ClockSkew),
		NotAfter:    now.Add(s.Lifetime),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if s.Renewable {
		template.Subject.OrganizationalUnit = []string{pki.Renewable}
	}
	if s.Kind == pki.Member {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		template.NotBefore = ca.Certificate.NotBefore // a member issues its own, and its clock may be ahead
	}
	for _, host := range s.Hosts {
		if ip := net.ParseIP(host); ip == nil {
			template.DNSNames = append(template.DNSNames, host)
		} else if !ip.IsUnspecified() {
			template.IPAddresses = append(template.IPAddresses, ip)
		}
	}
	return ca.sign(template, s.Key)
}

func (ca *CA) sign(template *x509.Certificate, key crypto.PublicKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Certificate, key, ca.key)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}
