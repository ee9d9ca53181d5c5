package pki_test

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"net/url"
	"strings"
	"testing"

	"kv/internal/pki"
)

// saved returns an ASCII text as editors and shells save it.
func saved(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"a byte order mark":  "\ufeff" + crlf,
		"CR":                 strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16":             "\xff\xfe" + strings.Join(strings.Split(crlf, ""), "\x00") + "\x00",
		"an empty line":      "\n" + text,
		"no newline":         strings.TrimSuffix(text, "\n"),
		"joined, with marks": strings.ReplaceAll(text, "-----BEGIN", "\ufeff-----BEGIN"),
	}
}

func TestSavedCredentials(t *testing.T) {
	key, template := pki.NewKey(), &x509.Certificate{URIs: []*url.URL{pki.Identity{Kind: pki.User, Name: "alice"}.URI()}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	chain := []*x509.Certificate{{Raw: der}}
	clean := (&pki.Credentials{Chain: chain, Key: key, CAs: chain, Addresses: []string{"a:1", "b:2"}}).Encode()
	for how, file := range saved(string(clean)) {
		if c, err := pki.ParseCredentials([]byte(file)); err != nil || !bytes.Equal(c.Encode(), clean) {
			t.Errorf("%s: %+v, %v", how, c, err)
		}
	}
}

func TestSavedToken(t *testing.T) {
	want := pki.NewToken(pki.User, &x509.Certificate{PublicKey: pki.NewKey().Public()})
	for how, file := range saved(want.Text() + "\n") {
		for _, text := range []string{file, strings.ReplaceAll(file, "\x00", "")} { // the latter as $(cat FILE) gives it
			if got, err := pki.ParseToken(text, pki.User); err != nil || got != want {
				t.Errorf("%s: %v, %v", how, got, err)
			}
		}
	}
}
