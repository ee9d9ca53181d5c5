package testcluster

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/internal/test/must"
)

// patient is for the calls that prepare a test. They must not time out on a busy machine.
var patient = client.WithTimeout(time.Minute)

// User is a user who has logged in.
type User struct {
	*client.Credentials
	// File has the credentials, for client.WithCredentials.
	File string

	t testing.TB
}

// AddUser adds a user, and logs in.
func (c *Cluster) AddUser(name string, grants client.Grants) User {
	c.t.Helper()
	admin := c.Admin(patient)
	defer admin.Close()
	must.NoError(c.t, admin.AddUser(c.t.Context(), name, grants))
	return Login(c.t, c.Addresses, c.Token(name))
}

// Token returns a new token for a user, or for a node if user is "".
func (c *Cluster) Token(user string) string {
	c.t.Helper()
	admin := c.Admin(patient)
	defer admin.Close()
	token, err := admin.CreateToken(c.t.Context(), client.TokenRequest{User: user})
	must.NoError(c.t, err)
	return token
}

// Login exchanges a user's token for credentials, as `kv login` does.
func Login(t testing.TB, addresses []string, token string) User {
	t.Helper()
	own, err := client.Login(t.Context(), addresses, token, patient, onNetwork(t))
	must.NoError(t, err)
	file := filepath.Join(t.TempDir(), own.Identity().Name+".pem")
	must.NoError(t, own.Write(file, time.Now()))
	return User{own, file, t}
}

// Dial returns a client of the user, for the addresses in the credentials.
func (u User) Dial(options ...client.Option) *client.Client {
	u.t.Helper()
	return dial(u.t, u.Addresses, append(slices.Clip(options), client.WithCredentials(u.File))...)
}
