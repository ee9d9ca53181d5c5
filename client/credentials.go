package client

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/pki"
)

// Credentials are a certificate, its key, and the CA of a secured cluster.
type Credentials = pki.Credentials

// WithCredentials connects to a secured cluster with a file from `kv user add -out`; "" is none. The client
// renews the certificate and writes it to the file, with the addresses of new members. It also notices when
// another program replaces the file. Clone ignores this option.
func WithCredentials(file string) Option { return func(c *config) { c.credentialsFile = file } }

// Login exchanges a user's token for credentials with a new key. It sends the token only to members of the
// cluster that has created it. Errors: ErrInvalidToken, ErrUntrusted, and those of an unavailable cluster.
func Login(ctx context.Context, addresses []string, token string, opts ...Option) (*Credentials, error) {
	t, err := pki.ParseToken(token, pki.User)
	if err != nil {
		return nil, err
	}
	key := pki.NewKey()
	csr, err := pki.NewCSR(key)
	if err != nil {
		return nil, err
	}
	c, err := Dial(addresses, append(slices.Clip(opts), func(c *config) {
		c.Anonymous, c.credentialsFile = true, ""
		c.TLS = pki.ClientTLS(nil, func(chain []*x509.Certificate) error { return t.VerifyServer(chain, time.Now()) })
	})...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	resp, err := invoke[kvv1.LoginResponse](ctx, c, route.Options{}, kvv1.Auth_Login_FullMethodName, &kvv1.LoginRequest{Secret: t.Secret, Csr: csr})
	if err != nil {
		return nil, err
	}
	leaf, leafErr := x509.ParseCertificate(resp.GetCertificate())
	ca, caErr := x509.ParseCertificate(resp.GetCa())
	if err := errors.Join(leafErr, caErr); err != nil {
		return nil, ErrInternal.WithCause(err)
	}
	addresses = slices.Concat(c.cfg.Addresses, missing(resp.GetAddresses(), c.cfg.Addresses))
	return &Credentials{Chain: []*x509.Certificate{leaf}, Key: key, CAs: []*x509.Certificate{ca}, Addresses: addresses}, nil
}

// Credentials returns the client's current credentials, nil if it has none.
func (c *Client) Credentials() *Credentials {
	if c.credentials == nil {
		return nil
	}
	return c.credentials.get()
}

// Renew renews the client's certificate if that is due. The client does so in the background, so only a program that
// ends within a second needs this. Errors: those of a read, and of writing the file.
func (c *Client) Renew(ctx context.Context) error {
	old := c.Credentials()
	if old == nil || !pki.IsRenewable(old.Leaf()) || time.Now().Before(pki.RenewAt(old.Leaf())) {
		return nil
	}
	resp, err := invoke[kvv1.RenewResponse](ctx, c, route.Options{Local: true}, kvv1.Auth_Renew_FullMethodName, new(kvv1.RenewRequest))
	if err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(resp.GetCertificate())
	if err != nil {
		return ErrInternal.WithCause(err)
	}
	return c.credentials.renew(leaf)
}

// keepRenewing renews the certificate until ctx ends.
func (c *Client) keepRenewing(ctx context.Context) {
	for wait := time.Second; ; {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		if err := c.Renew(ctx); err != nil && ctx.Err() == nil {
			c.cfg.Logger.Warn("cannot renew the certificate", "error", err)
		}
		wait = min(max(time.Until(c.Credentials().Leaf().NotAfter).Abs()/10, time.Second/2), time.Hour)
	}
}

// credentialsFile is a credentials file and its newest contents. It is safe for concurrent use.
type credentialsFile struct {
	path string

	mu      sync.Mutex   // guards what follows
	stored  []byte       // when the file was last read
	current *Credentials // newer than the file if that cannot be written
}

// get returns the newest credentials. While the file cannot be read, they stay the same.
func (f *credentialsFile) get() *Credentials {
	c, _ := f.read()
	return c
}

func (f *credentialsFile) read() (*Credentials, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	data, err := os.ReadFile(f.path)
	if err != nil || f.current != nil && slices.Equal(data, f.stored) {
		return f.current, err
	}
	c, err := pki.ParseCredentials(data)
	if err != nil {
		return f.current, fmt.Errorf("%s: %w", f.path, err)
	}
	f.stored, f.current = data, c
	return c, nil
}

// renew replaces the certificate, unless the file has another key than when the connection was opened.
func (f *credentialsFile) renew(leaf *x509.Certificate) error {
	return f.update(func(c *Credentials) bool {
		c.Chain = []*x509.Certificate{leaf}
		return pki.Fingerprint(leaf.PublicKey) == pki.Fingerprint(c.Key.Public())
	})
}

// learn saves the addresses of the members if there are new ones. The address of the login stays: it may be the
// only one that this machine reaches.
func (f *credentialsFile) learn(members *kvv1.MembersResponse) {
	var addresses []string
	for _, m := range members.GetMembers() {
		addresses = append(addresses, strings.Fields(m.GetMember().GetKvAddress())...) // none while it moves
	}
	_ = f.update(func(c *Credentials) bool { // the file may be read-only
		old, login := c.Addresses, c.Addresses[:min(1, len(c.Addresses))]
		c.Addresses = slices.Concat(login, missing(addresses, login))
		return pki.IsRenewable(c.Leaf()) && len(missing(addresses, old)) > 0
	})
}

// update changes a copy of the credentials, and keeps it if change returns true. The file keeps its modification
// time, by which the shell finds the latest login.
func (f *credentialsFile) update(change func(*Credentials) bool) error {
	f.get()
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.current
	if !change(&next) {
		return nil
	}
	f.current = &next
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	return next.Write(f.path, info.ModTime())
}

func (f *credentialsFile) verifyServer(chain []*x509.Certificate) error {
	_, err := pki.VerifyServer(chain, f.get().CAs, time.Now())
	return err
}
