// Package pki is what clients and members of a secured cluster agree on: the names in certificates,
// tokens, credentials files, and how a server is verified. Package auth of the node has the threat model.
package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"kv/proto/kverr"
)

// Kind says whether a certificate or a token is for a member or for a user.
type Kind string

// The kinds.
const (
	Member Kind = "member"
	User   Kind = "user"
)

// Identity is the owner of a certificate. The certificate has it as a URI among its subject alternative
// names: kv:user/alice or kv:member/n1. A CA with name constraints needs a host in it, which may be any:
// kv://example.com/user/alice.
type Identity struct {
	Kind Kind
	Name string
}

const scheme = "kv"

// String returns KIND/NAME.
func (id Identity) String() string { return string(id.Kind) + "/" + id.Name }

// URI returns the identity as it appears in a certificate.
func (id Identity) URI() *url.URL { return &url.URL{Scheme: scheme, Opaque: id.String()} }

// ErrNoIdentity is the error for a certificate without the URI of a user or a member.
var ErrNoIdentity = errors.New("the certificate has no URI kv:user/NAME or kv:member/NAME among its subject alternative names")

// IdentityOf returns the owner of a certificate, by the first of its URIs that names one. It does not verify the
// certificate. Errors: ErrNoIdentity.
func IdentityOf(c *x509.Certificate) (Identity, error) {
	ids := identitiesOf(c)
	if len(ids) == 0 {
		return Identity{}, ErrNoIdentity
	}
	return ids[0], nil
}

// MembersOf returns the names of the members that share a certificate; none unless IdentityOf returns a member.
func MembersOf(c *x509.Certificate) (names []string) {
	ids := identitiesOf(c)
	for _, id := range ids {
		if ids[0].Kind == Member && id.Kind == Member {
			names = append(names, id.Name)
		}
	}
	return names
}

// CommonNameUser returns the user that the common name of a certificate names. A certificate with any URI of kv
// names none in this way: a mistyped URI of a member must not make it a user. It does not verify the certificate.
func CommonNameUser(c *x509.Certificate) (Identity, error) {
	if i := slices.IndexFunc(c.URIs, func(u *url.URL) bool { return u.Scheme == scheme }); i >= 0 {
		return Identity{}, fmt.Errorf("its common name does not count beside the URI %.100q", c.URIs[i])
	}
	name := c.Subject.CommonName
	if err := CheckName(name); err != nil {
		return Identity{}, fmt.Errorf("its common name %.100q is not the name of a user: %w", name, err)
	}
	return Identity{User, name}, nil
}

func identitiesOf(c *x509.Certificate) (ids []Identity) {
	for _, uri := range c.URIs {
		path := uri.Opaque
		if uri.Host != "" {
			path = strings.TrimPrefix(uri.Path, "/")
		}
		kind, name, _ := strings.Cut(path, "/")
		if id := (Identity{Kind(kind), name}); uri.Scheme == scheme && (id.Kind == Member || id.Kind == User) && CheckName(name) == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// CheckName returns an error unless a name is valid for a member or a user.
func CheckName(name string) error {
	if name == "" || len(name) > 64 {
		return errors.New("it must have 1 to 64 characters")
	}
	for _, r := range name {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r)) {
			return errors.New("only letters, digits and . _ - are allowed")
		}
	}
	return nil
}

// NewKey returns a private key (ECDSA P-256).
func NewKey() crypto.Signer {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err) // rand.Reader never fails since Go 1.24
	}
	return key
}

// NewCSR returns a certificate signing request, which proves that its sender has the key.
func NewCSR(key crypto.Signer) ([]byte, error) {
	return x509.CreateCertificateRequest(rand.Reader, new(x509.CertificateRequest), key)
}

// fingerprintBytes is enough, because an attacker must match a given key: a collision is of no use.
const fingerprintBytes = 16

// Fingerprint returns the first 32 hex digits of the SHA-256 of a public key; "" for an unknown type of key.
func Fingerprint(key crypto.PublicKey) string {
	der, err := x509.MarshalPKIXPublicKey(key)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:fingerprintBytes])
}

// ClockSkew is how far certificates are backdated, for clocks that are behind.
const ClockSkew = time.Hour

// Renewable is the organizational unit of certificates that the cluster renews.
const Renewable = "kv renewable"

// IsRenewable reports whether the cluster renews a certificate.
func IsRenewable(c *x509.Certificate) bool {
	return slices.Contains(c.Subject.OrganizationalUnit, Renewable)
}

// RenewAt returns when a third of a certificate's lifetime is over. That is early, because a person's
// certificate is renewed only when they use it.
func RenewAt(c *x509.Certificate) time.Time {
	issued := c.NotBefore.Add(ClockSkew)
	return issued.Add(c.NotAfter.Sub(issued) / 3)
}

// Verify returns the owner of the first certificate of a chain if one of the CAs has signed it for the usage
// and it is valid at the time. verifier names the owner of the clock in errors. It returns ErrNoIdentity only for
// a certificate that is valid in all other respects.
func Verify(chain, cas []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time, verifier string) (Identity, error) {
	if len(chain) == 0 {
		return Identity{}, errors.New("no certificate was presented")
	}
	leaf := chain[0]
	switch {
	case now.After(leaf.NotAfter):
		return Identity{}, fmt.Errorf("the certificate expired on %s; the clock of %s says %s", date(leaf.NotAfter), verifier, date(now))
	case now.Before(leaf.NotBefore):
		return Identity{}, fmt.Errorf("the certificate is not valid before %s; the clock of %s says %s", date(leaf.NotBefore), verifier, date(now))
	}
	// Package x509 refuses a URI without a host under any name constraints, also those for other kinds of names.
	checked := *leaf
	checked.URIs = slices.DeleteFunc(slices.Clone(leaf.URIs), func(u *url.URL) bool { return u.Scheme == scheme && u.Host == "" })
	paths, err := checked.Verify(x509.VerifyOptions{Roots: pool(cas), Intermediates: pool(chain[1:]), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}})
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return Identity{}, unknownIssuer(chain, cas)
	} else if err != nil {
		return Identity{}, err
	}
	id, err := IdentityOf(leaf)
	if err == nil && len(checked.URIs) < len(leaf.URIs) && !slices.ContainsFunc(paths, permitsAnyURI) {
		return Identity{}, fmt.Errorf("the CA constrains URIs, so the certificate needs %s://DOMAIN/%s with a permitted domain", scheme, id)
	}
	return id, err
}

func permitsAnyURI(path []*x509.Certificate) bool {
	return !slices.ContainsFunc(path, func(c *x509.Certificate) bool { return len(c.PermittedURIDomains)+len(c.ExcludedURIDomains) > 0 })
}

// clusterCA is the organization of the CA that a cluster creates for itself.
const clusterCA = "kv cluster"

// unknownIssuer explains why a chain does not lead to one of the CAs.
func unknownIssuer(chain, cas []*x509.Certificate) error {
	issuer := chain[0].Issuer
	isOwnCA := func(c *x509.Certificate) bool { return slices.Contains(c.Subject.Organization, clusterCA) }
	if slices.Contains(issuer.Organization, clusterCA) || slices.ContainsFunc(cas, isOwnCA) {
		return errors.New("the certificate is from the CA of another cluster")
	}
	return fmt.Errorf("the certificate is from %.200q, which does not lead to a trusted CA: "+
		"an intermediate certificate is missing after it in its file, or it is from another CA", issuer.String())
}

func date(t time.Time) string { return t.UTC().Format("2 Jan 2006 15:04:05 UTC") }

func pool(certificates []*x509.Certificate) *x509.CertPool {
	p := x509.NewCertPool()
	for _, c := range certificates {
		p.AddCert(c)
	}
	return p
}

// VerifyServer is Verify for the certificate of a server, which must be a member. Host names are ignored, so
// NAT and proxies do not matter.
func VerifyServer(chain, cas []*x509.Certificate, now time.Time) (Identity, error) {
	id, err := Verify(chain, cas, x509.ExtKeyUsageServerAuth, now, "this machine")
	if err == nil && id.Kind != Member {
		err = fmt.Errorf("the certificate is for %s, not for a member", id)
	}
	return id, err
}

// ClientTLS returns the configuration of a client that lets verify decide about the server's certificates.
// own returns the client's credentials for each handshake; nil presents none. If verify returns an error,
// the handshake fails with ErrUntrusted.
func ClientTLS(own func() *Credentials, verify func(chain []*x509.Certificate) error) *tls.Config {
	cfg := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // VerifyConnection replaces the standard check, which needs a host name
		VerifyConnection: func(s tls.ConnectionState) error {
			if err := verify(s.PeerCertificates); err != nil {
				return kverr.ErrUntrusted.Withf("cannot trust the server: %v", err)
			}
			return nil
		},
	}
	if own != nil {
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own().TLS(), nil }
	}
	return cfg
}
