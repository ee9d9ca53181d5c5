package pki_test

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"kv/internal/pki"
)

// issued is a certificate with its key.
type issued struct {
	*x509.Certificate
	key crypto.Signer
}

// issue signs a template; the zero value signs it with its own key. One without URIs is a CA's.
func (ca issued) issue(t *testing.T, name string, template x509.Certificate) issued {
	t.Helper()
	template.Subject = pkix.Name{CommonName: name, Organization: template.Subject.Organization}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	template.BasicConstraintsValid, template.IsCA = true, template.URIs == nil
	key := pki.NewKey()
	if ca.key == nil {
		ca = issued{&template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, &template, ca.Certificate, key.Public(), ca.key)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return issued{certificate, key}
}

func withURI(text string) x509.Certificate {
	uri, _ := url.Parse(text)
	return x509.Certificate{URIs: []*url.URL{uri}, DNSNames: []string{"n1.example.com"}}
}

func verify(root issued, chain ...*x509.Certificate) string {
	id, err := pki.VerifyServer(chain, []*x509.Certificate{root.Certificate}, time.Now())
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint("valid ", id)
}

// An external CA may give its users certificates that are valid for servers, too.
func TestServerNeedsTheServerCertificateOfAMember(t *testing.T) {
	t.Parallel()
	root := issued{}.issue(t, "root", x509.Certificate{})
	for _, c := range []struct {
		uri   string
		usage x509.ExtKeyUsage
		valid bool
	}{
		{"kv:member/n1", x509.ExtKeyUsageServerAuth, true},
		{"kv:member/n1", x509.ExtKeyUsageClientAuth, false},
		{"kv:user/n1", x509.ExtKeyUsageServerAuth, false},
	} {
		template := withURI(c.uri)
		template.ExtKeyUsage = []x509.ExtKeyUsage{c.usage}
		got := verify(root, root.issue(t, "n1", template).Certificate)
		if strings.HasPrefix(got, "valid") != c.valid {
			t.Errorf("only a member's certificate for servers is trusted, but %s for %v gives %q", c.uri, c.usage, got)
		}
	}
}

func TestNameConstraints(t *testing.T) {
	t.Parallel()
	ours := []string{"example.com"}
	for _, c := range []struct {
		ca        x509.Certificate
		uri, want string
	}{
		{x509.Certificate{}, "kv://example.com/member/n1", "valid member/n1"},
		{x509.Certificate{}, "kv://example.com/member/n1/more", "no URI"},
		{x509.Certificate{}, "https://example.com/member/n1", "no URI"},
		{x509.Certificate{PermittedDNSDomains: ours}, "kv:member/n1", "valid member/n1"},
		{x509.Certificate{PermittedDNSDomains: []string{"example.org"}}, "kv:member/n1", "not permitted"},
		{x509.Certificate{PermittedURIDomains: ours}, "kv://example.com/member/n1", "valid member/n1"},
		{x509.Certificate{PermittedURIDomains: ours}, "kv://example.org/member/n1", "not permitted"},
		{x509.Certificate{PermittedURIDomains: ours}, "kv:member/n1", "needs kv://DOMAIN/member/n1"},
		{x509.Certificate{ExcludedURIDomains: ours}, "kv:member/n1", "needs kv://DOMAIN/member/n1"},
	} {
		root := issued{}.issue(t, "root", x509.Certificate{})
		ca := root.issue(t, "team", c.ca)
		if got := verify(root, ca.issue(t, "n1", withURI(c.uri)).Certificate, ca.Certificate); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.uri, got, c.want)
		}
	}
}

func TestUnknownIssuer(t *testing.T) {
	t.Parallel()
	root := issued{}.issue(t, "root", x509.Certificate{})
	leaf := root.issue(t, "team", x509.Certificate{}).issue(t, "n1", withURI("kv:member/n1"))
	if got := verify(root, leaf.Certificate, root.Certificate); !strings.Contains(got, "CN=team") || !strings.Contains(got, "intermediate") {
		t.Errorf("without the intermediate: %s", got)
	}
	own := issued{}.issue(t, "kv", x509.Certificate{Subject: pkix.Name{Organization: []string{"kv cluster"}}})
	if got := verify(root, own.issue(t, "n1", withURI("kv:member/n1")).Certificate); !strings.Contains(got, "another cluster") {
		t.Errorf("from a cluster's own CA: %s", got)
	}
}
