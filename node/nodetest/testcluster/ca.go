package testcluster

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"time"

	"kv/internal/pki"
	"kv/internal/test/must"
	"kv/node/auth"
)

// CA is an external CA, as a company has one: a root, and an intermediate CA that issues the certificates.
type CA struct {
	root, issuer *x509.Certificate
	key          crypto.Signer // of the issuer
	lifetime     time.Duration
}

// NewCA returns a CA whose own certificates, and those that it issues, are valid for a lifetime.
func NewCA(lifetime time.Duration) *CA {
	ca, rootKey := &CA{key: pki.NewKey(), lifetime: lifetime}, pki.NewKey()
	root, issuer := ca.template("root"), ca.template("issuer")
	root.IsCA, issuer.IsCA = true, true
	root.BasicConstraintsValid, issuer.BasicConstraintsValid = true, true
	ca.root = sign(root, rootKey, root, rootKey)
	ca.issuer = sign(issuer, ca.key, ca.root, rootKey)
	return ca
}

// Issue returns the credentials of a member or a user, with a certificate of the form that kv itself issues.
func (ca *CA) Issue(kind pki.Kind, name string) *pki.Credentials {
	issuer := must.Get(auth.ParseCA(append(pki.EncodeCertificates(ca.issuer), pki.EncodeKey(ca.key)...)))
	key := pki.NewKey()
	subject := auth.Subject{Kind: kind, Name: name, Key: key.Public(), Lifetime: ca.lifetime}
	return ca.credentials(must.Get(issuer.Issue(subject, time.Now())), key)
}

// IssueNames returns credentials with any common name and any URIs.
func (ca *CA) IssueNames(commonName string, uris ...string) *pki.Credentials {
	template, key := ca.template(commonName), pki.NewKey()
	for _, uri := range uris {
		template.URIs = append(template.URIs, must.Get(url.Parse(uri)))
	}
	return ca.credentials(sign(template, key, ca.issuer, ca.key), key)
}

func (ca *CA) template(commonName string) *x509.Certificate {
	return &x509.Certificate{Subject: pkix.Name{CommonName: commonName}, NotAfter: time.Now().Add(ca.lifetime)}
}

func (ca *CA) credentials(leaf *x509.Certificate, key crypto.Signer) *pki.Credentials {
	return &pki.Credentials{Chain: []*x509.Certificate{leaf, ca.issuer}, Key: key, CAs: []*x509.Certificate{ca.root}}
}

func sign(template *x509.Certificate, key crypto.Signer, parent *x509.Certificate, by crypto.Signer) *x509.Certificate {
	der := must.Get(x509.CreateCertificate(rand.Reader, template, parent, key.Public(), by))
	return must.Get(x509.ParseCertificate(der))
}
