package peers

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc"

	"kv/internal/pki"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Login returns new credentials of an admin with a name, who is added if necessary. The token stays on a connection with
// the secret: on any other, a removed member could pose as the server and take it.
func (d Dialer) Login(ctx context.Context, address, name string) (*pki.Credentials, error) {
	key := pki.NewKey()
	csr, err := pki.NewCSR(key)
	if err != nil {
		return nil, err
	}
	var resp *kvv1.LoginResponse
	err = d.call(address, func(conn grpc.ClientConnInterface) error {
		service := kvv1.NewAuthClient(conn)
		token, err := adminToken(ctx, service, name)
		if err != nil {
			return err
		}
		resp, err = service.Login(ctx, &kvv1.LoginRequest{Secret: token.Secret, Csr: csr})
		return err
	})
	if err != nil {
		return nil, err
	}
	leaf, leafErr := x509.ParseCertificate(resp.GetCertificate())
	ca, caErr := x509.ParseCertificate(resp.GetCa())
	if err := errors.Join(leafErr, caErr); err != nil {
		return nil, kverr.ErrInternal.WithCause(err)
	}
	others := slices.DeleteFunc(resp.GetAddresses(), func(a string) bool { return a == address || a == "" })
	c := &pki.Credentials{Chain: []*x509.Certificate{leaf}, Key: key, CAs: []*x509.Certificate{ca}, Addresses: append([]string{address}, others...)}
	if err := c.Verify(time.Now()); err != nil {
		return nil, kverr.ErrUntrusted.Withf("cannot use the certificate from %s: %v", resp.GetHeader().GetMember(), err)
	}
	return c, nil
}

func adminToken(ctx context.Context, service kvv1.AuthClient, name string) (pki.Token, error) {
	users, err := service.ListUsers(ctx, new(kvv1.ListUsersRequest))
	if err != nil {
		return pki.Token{}, err
	}
	i := slices.IndexFunc(users.GetUsers(), func(u *kvv1.User) bool { return u.GetName() == name })
	if i < 0 {
		_, err := service.AddUser(ctx, &kvv1.AddUserRequest{Name: name, Grants: &kvv1.Grants{Admin: true}})
		if err != nil && !kverr.FromStatus(err).Is(kverr.ErrUserExists) { // by another run
			return pki.Token{}, err
		}
	} else if !users.GetUsers()[i].GetGrants().GetAdmin() {
		return pki.Token{}, kverr.ErrUserExists.Withf("user %q exists, but is not an admin", name)
	}
	created, err := service.CreateToken(ctx, &kvv1.CreateTokenRequest{User: name, TtlMs: uint64(time.Minute.Milliseconds())})
	if err != nil {
		return pki.Token{}, err
	}
	return pki.ParseToken(created.GetToken(), pki.User)
}
