package client

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"kv/client/internal/route"
	"kv/internal/pki"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
)

// Credentials are a certificate, its key, and the CA of a secured cluster.
type Credentials = pki.Credentials

// WithCredentials connects to a secured cluster with a file from `kv user add -out`; "" is none. The client
// renews the certificate and writes it to the file, with the addresses of new members if their cluster has
// answered at an address of the file. It also notices when another program replaces the file: if a
// member refuses the old key, the client connects again with the new one. Only the logger of WithLogger is
// told of a renewal that fails.
//
// The file may be a pipe, for which Dial waits. The client never writes to a pipe, and reads only a named one again.
func WithCredentials(file string) Option {
	return func(c *config) { c.credentialsFile, c.namesIdentity = file, true }
}

// Login exchanges a user's token for credentials with a new key. It sends the token only to members of the
// cluster that has created it. Errors: ErrInvalidToken, ErrUntrusted, ErrInvalid for WithCredentials and WithTLS,
// and those of an unavailable cluster.
func Login(ctx context.Context, addresses []string, token string, opts ...Option) (*Credentials, error) {
	if cfg, _ := (config{}).with(opts); cfg.TLS != nil || cfg.credentialsFile != "" {
		return nil, ErrInvalid.Withf("Login does not take WithCredentials or WithTLS: the token takes their place")
	}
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
		c.Anonymous, c.namesIdentity = true, true
		c.TLS = pki.ClientTLS(nil, func(chain []*x509.Certificate) error { return t.VerifyServer(chain, time.Now()) })
	})...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	resp, err := c.router.Invoke[kvv1.LoginResponse](ctx, route.Options{},
		kvv1.Auth_Login_FullMethodName, &kvv1.LoginRequest{Secret: t.Secret, Csr: csr})
	if err != nil {
		return nil, err
	}
	leaf, leafErr := x509.ParseCertificate(resp.GetCertificate())
	ca, caErr := x509.ParseCertificate(resp.GetCa())
	if err := errors.Join(leafErr, caErr); err != nil {
		return nil, ErrInternal.WithCause(err)
	}
	addresses = slices.Concat(c.cfg.Addresses, missing(resp.GetAddresses(), c.cfg.Addresses))
	credentials := &Credentials{Chain: []*x509.Certificate{leaf}, Key: key, CAs: []*x509.Certificate{ca}, Addresses: addresses}
	if err = credentials.Verify(time.Now()); pki.Fingerprint(ca.PublicKey) != t.CA {
		err = errors.New("its CA is not that of the token")
	}
	if err != nil {
		return nil, ErrUntrusted.Withf("cannot use the certificate from %s: %v; the token is used up", resp.GetHeader().GetMember(), err)
	}
	return credentials, nil
}

// Credentials returns the client's current credentials, nil if it has none.
func (c *Client) Credentials() *Credentials {
	if c.credentials == nil {
		return nil
	}
	return c.credentials.get()
}

// SavedCredentials returns the credentials in the client's file, nil if it has none. They are older than Credentials if a
// renewal could not be saved, and are those with which the program starts the next time.
func (c *Client) SavedCredentials() *Credentials {
	if c.credentials == nil {
		return nil
	}
	c.credentials.rereadPipe(savedPatience)
	return c.credentials.getSaved()
}

// Renew renews the client's certificate if that is due. The client does so in the background, so only a program that
// ends within a second needs this. A new certificate must be for the same user and key, from the same CA, valid by this
// machine's clock, and last at least as long as the old one. If it cannot be saved, the client uses it, and each
// Renew tries to save it again. Errors: those of a read, of that check, and of writing the file.
func (c *Client) Renew(ctx context.Context) error {
	old := c.Credentials()
	if old == nil || !pki.IsRenewable(old.Leaf()) {
		return nil
	}
	if time.Now().Before(pki.RenewAt(old.Leaf())) {
		if c.credentials.getSaved().Leaf().Equal(old.Leaf()) {
			return nil
		}
		return c.credentials.renew(old.Leaf(), old.Leaf())
	}
	resp, err := c.router.Invoke[kvv1.RenewResponse](ctx, route.Options{Local: true},
		kvv1.Auth_Renew_FullMethodName, new(kvv1.RenewRequest))
	if err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(resp.GetCertificate())
	if err != nil {
		return ErrInternal.WithCause(err)
	}
	if err := checkRenewal(old, leaf); err != nil {
		return fmt.Errorf("cannot use the new certificate from %s: %w", resp.GetHeader().GetMember(), err)
	}
	return c.credentials.renew(old.Leaf(), leaf)
}

// checkRenewal returns an error unless a certificate is as good as that of the old credentials.
func checkRenewal(old *Credentials, leaf *x509.Certificate) error {
	next := &Credentials{Chain: []*x509.Certificate{leaf}, Key: old.Key, CAs: old.CAs}
	switch err := next.Verify(time.Now()); {
	case err != nil:
		return err
	case next.Identity() != old.Identity():
		return fmt.Errorf("the certificate is for %s, not for %s", next.Identity(), old.Identity())
	case leaf.NotAfter.Before(old.Leaf().NotAfter):
		return errors.New("the certificate expires before the old one; that member's clock may be behind")
	default:
		return nil
	}
}

// keepRenewing renews the certificate until ctx ends.
func (c *Client) keepRenewing(ctx context.Context) {
	for pause, isFirst := time.Second, true; ; isFirst = false {
		if !wait.Sleep(ctx, pause) {
			return
		}
		if !isFirst { // at first, a program that this one has started may be reading the pipe
			c.credentials.rereadPipe(0)
		}
		if err := c.Renew(ctx); err != nil && ctx.Err() == nil {
			c.cfg.Logger.Warn("cannot renew the certificate", "error", err)
		}
		pause = min(max(time.Until(c.Credentials().Leaf().NotAfter).Abs()/10, time.Second/2), time.Hour)
	}
}
