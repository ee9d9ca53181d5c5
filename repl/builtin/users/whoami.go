package users

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"kv/client"
	"kv/internal/pki"
	"kv/repl/command"
	"kv/repl/print"
)

var whoami = &command.Command{
	Name: "whoami", Help: "Show which credentials are in use.", Example: "whoami",
	MoreExamples: []string{"whoami -ca > ca.crt"},
	NotOnEtcd:    noUsers,
	New: func(f *flag.FlagSet) command.Run {
		ca := f.Bool("ca", false, "print the certificate of the CA, for other programs")
		return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
			c := env.Client.SavedCredentials()
			switch {
			case c == nil:
				return nil, noCredentials(ctx, env.Client)
			case *ca:
				return print.Raw(pki.EncodeCertificates(c.CAs...)), nil
			}
			// The file does not show a revocation. Other errors are ignored, so that this works while the cluster is down.
			_, err := env.Client.Members(ctx)
			if errors.Is(err, client.ErrUnauthenticated) {
				return nil, err
			}
			var failure string
			if err == nil {
				if err := env.Client.Renew(ctx); err != nil {
					failure = err.Error()
				}
			}
			c = env.Client.SavedCredentials()
			id := c.Identity()
			name := cmp.Or(strings.Join(pki.MembersOf(c.Leaf()), ","), id.Name)
			return identity{string(id.Kind), name, env.Client.Addresses()[0], c.Leaf().NotAfter, pki.IsRenewable(c.Leaf()), failure}, nil
		}
	},
}

// noCredentials returns the error for a client without a credentials file, which the cluster may know nevertheless.
func noCredentials(ctx context.Context, c *client.Client) error {
	if _, err := c.Users(ctx); err == nil {
		return errors.New("no credentials file is in use: the cluster knows you by -secret or $KV_SECRET_FILE, which make you an admin, or by -cert")
	}
	return client.ErrUnauthenticated.Withf("no credentials are in use")
}

// identity is the answer to `whoami`.
type identity struct {
	Kind      string    `json:"kind"`
	Name      string    `json:"name"`
	Address   string    `json:"address"`
	Expires   time.Time `json:"expires"`
	Renewable bool      `json:"renewable"`
	Failure   string    `json:"renewal_failure,omitempty"`
}

// Text implements print.Texter.
func (i identity) Text() string {
	text := fmt.Sprintf("%s %s at %s, valid until %s", i.Kind, i.Name, i.Address, i.Expires.Local().Format("2 Jan 2006 15:04"))
	if i.Failure != "" {
		return text + " and not renewed: " + print.Visible(i.Failure)
	}
	if i.Renewable {
		text += " and renewed with use"
	}
	return text
}

// Plain implements print.Plainer.
func (i identity) Plain() string { return i.Name }
