package users

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"kv/client"
	"kv/proto/pki"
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
			c := env.Client.Credentials()
			switch {
			case c == nil:
				return nil, client.ErrUnauthenticated.Withf("no credentials are in use")
			case *ca:
				return print.Raw(pki.EncodeCertificates(c.CAs...)), nil
			}
			// The file does not show a revocation. Other errors are ignored, so that this works while the cluster is down.
			if _, err := env.Client.Members(ctx); errors.Is(err, client.ErrUnauthenticated) {
				return nil, err
			}
			id := c.Identity()
			return identity{string(id.Kind), id.Name, env.Client.Addresses()[0], c.Leaf().NotAfter, pki.IsRenewable(c.Leaf())}, nil
		}
	},
}

// identity is the answer to `whoami`.
type identity struct {
	Kind      string    `json:"kind"`
	Name      string    `json:"name"`
	Address   string    `json:"address"`
	Expires   time.Time `json:"expires"`
	Renewable bool      `json:"renewable"`
}

// Text implements print.Texter.
func (i identity) Text() string {
	text := fmt.Sprintf("%s %s at %s, valid until %s", i.Kind, i.Name, i.Address, i.Expires.Local().Format("2 Jan 2006 15:04"))
	if i.Renewable {
		text += " and renewed with use"
	}
	return text
}

// Plain implements print.Plainer.
func (i identity) Plain() string { return i.Name }
