package target

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/repl/command"
	"kv/repl/print"
)

// connectTimeout is how long a command tries to connect while no member can be reached, unless -timeout
// says how long it may take.
const connectTimeout = 2 * time.Second

// Cluster is what Resolve has chosen. For an open cluster, such as a playground, Addresses are enough.
type Cluster struct {
	Addresses []string
	// Timeout is that of a command; 0 is the client's own.
	Timeout time.Duration
	// Credentials is the path of the credentials file in use, "" if there is none.
	Credentials string
	// Format is the output format of the context, "" if there is none.
	Format print.Format
	// Target is what was resolved, with the addresses and the settings for TLS of its context.
	Target Target
	// Context and Login are the names of those in use, "" if there is none.
	Context, Login string
	// Notice tells a person which cluster answers. It is "" if they have named it themselves, or have no reason to
	// expect another one.
	Notice string

	options []client.Option // secure the connections
	secret  string          // the file of the nodes' secret, if that is in use
	// Without it and Credentials, the same for other programs: whether to use TLS, and the values of etcdctl's variables.
	secure bool
	access access
	warn   io.Writer // nil for no warnings

	isOnCommandLine bool // the addresses are

	renewalTimedOut *atomic.Bool // set by Dial; nil unless Resolve has chosen a credentials file
}

// Dial returns a client for a person or a script.
func (c Cluster) Dial(options ...client.Option) (*client.Client, error) {
	options = slices.Concat(options, c.options)
	if c.Timeout > 0 { // it overrides the options, and the default does not
		options = append(options, patience(c.Timeout))
	} else {
		options = slices.Insert(options, 0, patience(0))
	}
	dialed, err := client.Dial(c.Addresses, options...)
	if errors.Is(err, client.ErrInvalid) {
		return nil, command.Misuse("%v", err)
	}
	if err != nil {
		return nil, err
	}
	if err := c.Target.etcd.check(dialed); err != nil {
		dialed.Close()
		return nil, err
	}
	c.renew(dialed)
	c.checkLogin(dialed)
	return dialed, nil
}

// Dial resolves the target, and returns a client for it.
func (t Target) Dial(timeout time.Duration, warn io.Writer) (*client.Client, error) {
	c, err := t.Resolve(timeout, warn)
	if err != nil {
		return nil, err
	}
	return c.Dial()
}

// patience returns the option for the value of -timeout, which is 0 if it is not given.
func patience(timeout time.Duration) client.Option {
	if timeout > 0 {
		return client.WithTimeout(timeout)
	}
	return client.WithConnectTimeout(connectTimeout)
}

// LogIn exchanges a token for credentials, and saves them in the directory from profile.MakeLoginDir.
func LogIn(ctx context.Context, dir string, addresses []string, token string, timeout time.Duration) (profile.Login, error) {
	c, err := client.Login(ctx, addresses, token, patience(timeout))
	if err != nil {
		return profile.Login{}, err
	}
	l, err := profile.SaveLogin(dir, c, time.Now())
	if err != nil {
		err = fmt.Errorf("the login was not saved, and its token is used up; ask an admin for a new token: %w", err)
	}
	return l, err
}

// Check returns an error if the addresses or the files of a context cannot be used. It does not connect.
func Check(ctx context.Context, saved profile.Context) error {
	c := Cluster{Addresses: saved.Addresses}
	if saved.Credentials != "" {
		c.options = []client.Option{client.WithCredentials(saved.Credentials)}
	} else if saved.TLSFiles != (profile.TLSFiles{}) || strings.HasPrefix(command.First(saved.Addresses), "https://") {
		config, err := Target{}.During(ctx).loadTLS(saved.TLSFiles)
		if err != nil {
			return err
		}
		c.options = []client.Option{client.WithCredentials(""), client.WithTLS(config)}
	}
	dialed, err := c.Dial()
	if err != nil {
		return err
	}
	dialed.Close()
	return nil
}
