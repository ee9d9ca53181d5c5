package pki_test

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"net/url"
	"strings"
	"testing"

	"kv/internal/pki"
	"kv/proto/kverr"
)

// printable drops what is not a visible ASCII character.
func printable(r rune) rune {
	if r <= ' ' || r > '~' {
		return -1
	}
	return r
}

func FuzzParseToken(f *testing.F) {
	ca := &x509.Certificate{PublicKey: pki.NewKey().Public()}
	f.Add(pki.NewToken(pki.User, ca).Text() + "\n")
	f.Add(pki.NewToken(pki.Member, ca).Text())
	f.Add("kvu1..")
	f.Fuzz(func(t *testing.T, text string) {
		for _, kind := range []pki.Kind{pki.User, pki.Member} {
			token, err := pki.ParseToken(text, kind)
			if err == nil && token.Text() != strings.Map(printable, text) {
				t.Errorf("got %q", token.Text())
			}
			if err != nil && (!errors.Is(err, kverr.ErrInvalidToken) || strings.Contains(err.Error(), "1.")) {
				t.Errorf("got error %v, want ErrInvalidToken without the token", err)
			}
		}
	})
}

func FuzzParseCredentials(f *testing.F) {
	key, template := pki.NewKey(), &x509.Certificate{URIs: []*url.URL{pki.Identity{Kind: pki.User, Name: "alice"}.URI()}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	chain := []*x509.Certificate{{Raw: der}}
	valid := (&pki.Credentials{Chain: chain, Key: key, CAs: chain, Addresses: []string{"a:1", "b:2"}}).Encode()
	if _, invalid := pki.ParseCredentials(valid); err != nil || invalid != nil {
		f.Fatal(err, invalid)
	}
	f.Add(valid)
	f.Add(valid[:len(valid)/2])
	f.Add((&pki.Credentials{Chain: chain, Key: pki.NewKey(), CAs: chain}).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := pki.ParseCredentials(data)
		if err != nil {
			return
		}
		if pki.Fingerprint(c.Key.Public()) != pki.Fingerprint(c.Leaf().PublicKey) {
			t.Error("the key does not match the certificate")
		}
		if again, err := pki.ParseCredentials(c.Encode()); err != nil || !bytes.Equal(again.Encode(), c.Encode()) {
			t.Errorf("the credentials change when they are encoded: %v", err)
		}
	})
}
