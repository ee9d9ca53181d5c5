package client

import (
	"context"
	"time"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
)

// Grants are what a user of a secured cluster may do.
type Grants struct {
	// Read and Write are prefixes of keys; "" is all keys. Write does not include Read, which conditions and
	// previous values need.
	Read, Write []string
	// Admin allows everything.
	Admin bool
}

func (g Grants) message() *kvv1.Grants {
	return &kvv1.Grants{Read: convert[[]byte](g.Read), Write: convert[[]byte](g.Write), Admin: g.Admin}
}

func convert[To, From string | []byte](all []From) []To {
	out := make([]To, len(all))
	for i, v := range all {
		out[i] = To(v)
	}
	return out
}

// User is a user of a secured cluster.
type User struct {
	Name string
	Grants
	// Logins is the number of keys with which the user has logged in. The 65th replaces the first.
	Logins int
}

// AddUser adds a user, who can log in with a token from CreateToken. Errors: ErrUserExists, ErrInvalid,
// ErrNotSecured, ErrPermissionDenied, and those of an unavailable cluster.
func (c *Client) AddUser(ctx context.Context, name string, g Grants) error {
	_, err := c.router.Invoke[kvv1.AddUserResponse](ctx, route.Options{Kind: route.Once},
		kvv1.Auth_AddUser_FullMethodName, &kvv1.AddUserRequest{Name: name, Grants: g.message()})
	return err
}

// SetGrants replaces the grants of a user, also for open watches. Errors: ErrUserNotFound, and as of AddUser.
func (c *Client) SetGrants(ctx context.Context, name string, g Grants) error {
	_, err := c.router.Invoke[kvv1.SetGrantsResponse](ctx, route.Options{Kind: route.Once},
		kvv1.Auth_SetGrants_FullMethodName, &kvv1.SetGrantsRequest{Name: name, Grants: g.message()})
	return err
}

// RemoveUser removes a user, revokes the user's certificates and tokens, and ends the user's watches. Errors: as
// of SetGrants.
func (c *Client) RemoveUser(ctx context.Context, name string) error {
	_, err := c.router.Invoke[kvv1.RemoveUserResponse](ctx, route.Options{Kind: route.Once},
		kvv1.Auth_RemoveUser_FullMethodName, &kvv1.RemoveUserRequest{Name: name})
	return err
}

// Users returns all users by name to an admin, and only the caller to other users. On etcd it returns the user of
// WithEtcd, with those permissions that are for a prefix. Errors: ErrNotSecured, and those of an unavailable cluster.
func (c *Client) Users(ctx context.Context) ([]User, error) {
	resp, err := c.router.Invoke[kvv1.ListUsersResponse](ctx, route.Options{},
		kvv1.Auth_ListUsers_FullMethodName, new(kvv1.ListUsersRequest))
	var users []User
	for _, u := range resp.GetUsers() {
		g := u.GetGrants()
		users = append(users, User{u.GetName(), Grants{convert[string](g.GetRead()), convert[string](g.GetWrite()), g.GetAdmin()}, len(u.GetKeys())})
	}
	return users, err
}

// TokenRequest describes a token.
type TokenRequest struct {
	// User may log in with the token. If it is "", a node may join with it.
	User string
	// TTL is how long the token can be used, at most 30 days; 0 is an hour.
	TTL time.Duration
	// Valid, if not 0, makes the user's certificate valid for this long, at most 10 years, and not renewable.
	Valid time.Duration
}

// CreateToken returns a token that can be used once. Errors: ErrExternalCA, and as of SetGrants.
func (c *Client) CreateToken(ctx context.Context, r TokenRequest) (string, error) {
	if r.TTL < 0 || r.Valid < 0 {
		return "", ErrInvalid.Withf("the times of a token must not be negative")
	}
	roundUp := func(d time.Duration) uint64 { return uint64((d + time.Millisecond - 1).Milliseconds()) }
	// It may be repeated: the token of a lost response is of no use to anyone.
	resp, err := c.router.Invoke[kvv1.CreateTokenResponse](ctx, route.Options{},
		kvv1.Auth_CreateToken_FullMethodName, &kvv1.CreateTokenRequest{User: r.User, TtlMs: roundUp(r.TTL), ValidMs: roundUp(r.Valid)})
	return resp.GetToken(), err
}
