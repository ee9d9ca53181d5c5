package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"os"
	"strings"
	"time"

	"kv/client"
	"kv/proto/pki"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// connectTimeout is how long a command tries to connect while no member can be reached, unless -timeout
// says how long it may take.
const connectTimeout = 2 * time.Second

// options are the flags that all commands of the shell take, alone and in `kv repl`.
type options struct {
	timeout time.Duration // 0 for the client's own
	color   string
}

func (o *options) defineTimeout(f *flag.FlagSet) {
	command.Value(f, &o.timeout, "timeout", "wait up to `TIME` for the cluster in each command (default 5s)", command.Duration)
}

func (o *options) define(f *flag.FlagSet) {
	o.defineTimeout(f)
	command.Choice(f, &o.color, "color", "use colors: `auto|always|never`")
}

// connection is the cluster that a single command talks to.
type connection struct {
	options
	session *script.Session
	target  target
	client  *client.Client
	dialed  target // that client was made for
}

// flags defines the flags that all single commands share; see script.Session.Global.
func (c *connection) flags(f *flag.FlagSet) func(*command.Env) error {
	f.StringVar(&c.target.addr, "addr", c.target.addr, "talk to the members at `HOST:PORT,…` (default: $KV_ADDR, the latest login, or localhost:8080)")
	c.target.define(f)
	c.define(f)
	return func(env *command.Env) error {
		if c.color != "" {
			c.session.Out.Color, c.session.Err.Color = repl.Color(c.color, c.session.Out.Out), repl.Color(c.color, c.session.Err.Out)
		}
		if c.client == nil || c.target != c.dialed {
			t, err := c.target.withContext(c.session.Err.Out)
			if err != nil {
				return err
			}
			if c.client, err = t.dial(c.timeout); err != nil {
				return err
			}
			c.dialed = c.target
			t.old.applyFormat(c.session, env)
		}
		env.Client = c.client
		if !command.Given(f, "o") && c.session.Err.Format != print.JSON && c.session.Err.Format != print.JSONLines {
			command.Of[singleAddress](env.State).client = c.client
		}
		return nil
	}
}

// target is a cluster as the command line names it. All fields may be empty.
type target struct {
	addr, credentials string
	etcd              etcdAccess
	old               oldTarget
	foreign           bool // it is no kv cluster, so kv's credentials are for another one
}

func (t *target) define(f *flag.FlagSet) {
	t.defineCredentials(f)
	t.etcd.define(f, &t.old.tls)
	t.old.define(f)
}

func (t *target) defineCredentials(f *flag.FlagSet) {
	f.StringVar(&t.credentials, "credentials", t.credentials, "use the credentials in `FILE` (default: $KV_CREDENTIALS, or those of a login)")
}

// resolve returns the addresses, and the credentials file or "". Flags come first, then the environment, and then
// the logins.
func (t target) resolve(timeout time.Duration) (addresses []string, credentials string) {
	var logins []savedLogin
	var known []string // the addresses that the credentials name
	if credentials = cmp.Or(t.credentials, os.Getenv("KV_CREDENTIALS")); credentials != "" {
		if c, err := pki.ReadCredentials(credentials); err == nil { // client.Dial reports the error
			known = clientAddresses(c.Addresses...)
		}
	} else if logins = savedLogins(); len(logins) > 0 {
		known = logins[0].Addresses
	}
	for _, addresses = range [][]string{clientAddresses(t.addr), clientAddresses(os.Getenv("KV_ADDR")), known, {"localhost:8080"}} {
		if len(addresses) > 0 {
			break
		}
	}
	return addresses, cmp.Or(credentials, loginFor(logins, addresses, timeout))
}

func splitAddresses(lists ...string) []string {
	return strings.FieldsFunc(strings.Join(lists, ","), func(r rune) bool { return r == ',' || r == ' ' })
}

// options returns the addresses, and the options that secure the connections to them. timeout is that of dial.
func (t target) options(timeout time.Duration) ([]string, []client.Option, error) {
	addresses, credentials := t.resolve(timeout)
	if credentials != "" && !t.foreign && t.old.tls == (tlsFiles{}) && t.etcd == (etcdAccess{}) {
		return addresses, append(t.old.waiting(), client.WithCredentials(credentials)), nil
	}
	options, err := t.etcdOptions(addresses, timeout)
	return addresses, append(options, t.old.waiting()...), err
}

// dial returns a client for a person or a script. A timeout of 0 is the client's own.
func (t target) dial(timeout time.Duration, options ...client.Option) (*client.Client, error) {
	addresses, secure, err := t.options(timeout)
	if err != nil {
		return nil, err
	}
	c, err := newClient(addresses, timeout, append(options, secure...)...)
	if err != nil {
		return nil, err
	}
	if err := t.etcd.check(c); err != nil {
		c.Close()
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.Renew(ctx) // the next command tries again
	return c, nil
}

// patience returns the option for the value of -timeout, which is 0 if it is not given.
func patience(timeout time.Duration) client.Option {
	if timeout > 0 {
		return client.WithTimeout(timeout)
	}
	return client.WithConnectTimeout(connectTimeout)
}

func newClient(addresses []string, timeout time.Duration, options ...client.Option) (*client.Client, error) {
	if timeout > 0 { // it overrides the options, and the default does not
		options = append(options, patience(timeout))
	} else {
		options = append([]client.Option{patience(0)}, options...)
	}
	c, err := client.Dial(addresses, options...)
	if errors.Is(err, client.ErrInvalid) {
		return nil, command.Misuse("%v", err)
	}
	return c, err
}
