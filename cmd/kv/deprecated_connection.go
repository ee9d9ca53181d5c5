package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// This file has the ways in which release e01555d named a cluster: -context, the flags for TLS, and `connect`.

// tlsFiles are the values of -ca, -cert, -key and -server-name.
type tlsFiles struct {
	CA         string `json:"ca,omitempty" head:",omitempty"`
	Cert       string `json:"cert,omitempty" head:",omitempty"`
	Key        string `json:"key,omitempty" head:",omitempty"`
	ServerName string `json:"server_name,omitempty" head:"server name,omitempty"`
}

func (t *tlsFiles) define(f *flag.FlagSet) {
	for name, value := range map[string]*string{"ca": &t.CA, "cert": &t.Cert, "key": &t.Key, "server-name": &t.ServerName} {
		if f.Lookup(name) == nil { // a flag of the command comes first
			f.StringVar(value, name, *value, command.Hidden)
		}
	}
}

func (t tlsFiles) options() ([]client.Option, error) {
	if t == (tlsFiles{}) {
		return nil, nil
	}
	config, err := client.TLSFiles(t).Load()
	return []client.Option{client.WithCredentials(""), client.WithTLS(config)}, err
}

// oldTarget is the part of a target that the old flags set.
type oldTarget struct {
	context  string
	tls      tlsFiles
	format   print.Format // of the context
	patience time.Duration
}

func (o *oldTarget) define(f *flag.FlagSet) {
	f.StringVar(&o.context, "context", o.context, command.Hidden)
	command.Value(f, &o.patience, "patience", command.Hidden, command.Duration)
	o.tls.define(f)
}

// waiting returns the options for -patience, which is how long to look for a member while none can be reached. Without
// -timeout, a command had 10 s in that release.
func (o oldTarget) waiting() []client.Option {
	if o.patience == 0 {
		return nil
	}
	return []client.Option{client.WithConnectTimeout(o.patience), client.WithTimeout(max(o.patience, 10*time.Second))}
}

// applyFormat makes the format of the context that of a session, and of the command that is about to run.
func (o oldTarget) applyFormat(session *script.Session, env *command.Env) {
	if o.format != "" {
		session.Out.Format, session.Err.Format, env.Screen = o.format, o.format, o.format == print.Table
	}
}

// withContext returns the target with the addresses, TLS files and format of its context, if it has one. An address
// comes first, then -context, $KV_ADDR, $KV_CONTEXT and the current context. Remarks go to warn.
func (t target) withContext(warn io.Writer) (target, error) {
	if t.credentials != "" && t.old.tls != (tlsFiles{}) {
		return t, command.Misuse("give -credentials or -ca, -cert, -key and -server-name, not both")
	}
	if t.credentials != "" && t.etcd != (etcdAccess{}) {
		return t, command.Misuse("-credentials is for kv, and -user for etcd: give one of them")
	}
	if t.addr != "" || t.old.context == "" && os.Getenv("KV_ADDR") != "" {
		return t, nil
	}
	name := cmp.Or(t.old.context, os.Getenv("KV_CONTEXT"))
	if name == "" && cmp.Or(t.credentials, os.Getenv("KV_CREDENTIALS")) == "" {
		name = currentContext(warn)
	}
	if name == "" {
		return t, nil
	}
	all, err := readContexts()
	if err != nil {
		return t, err
	}
	saved, err := all.find(name)
	if err == nil && len(saved.Addresses) == 0 {
		err = fmt.Errorf("the context %q has no address", name)
	}
	given := t.old.tls
	t.addr, t.old.format = strings.Join(saved.Addresses, ","), saved.Output
	t.old.tls = tlsFiles{cmp.Or(given.CA, saved.CA), cmp.Or(given.Cert, saved.Cert), cmp.Or(given.Key, saved.Key), cmp.Or(given.ServerName, saved.ServerName)}
	return t, err
}

// currentContext returns the context that was chosen after the latest login, "" if there is none.
func currentContext(warn io.Writer) string {
	all, err := readContexts()
	if err != nil || all.Current == "" {
		return "" // a command that names no context does not depend on the file
	}
	at, chosen := all.chosen()
	if logins := savedLogins(); len(logins) > 0 && logins[0].at.After(at) {
		return ""
	}
	if !chosen {
		fmt.Fprintf(warn, "The context %q of an earlier release is not in use. Select it with `kv context use %s`, or none with `kv context use -`.\n",
			all.Current, print.Visible(all.Current))
		return ""
	}
	return all.Current
}

// connector moves the commands of a script to another cluster.
type connector struct {
	target  target
	timeout time.Duration
	client  *client.Client // nil before the first `connect`
}

func (c *connector) close() {
	if c.client != nil {
		c.client.Close()
	}
}

// flags defines no flags; see script.Session.Global.
func (c *connector) flags(*flag.FlagSet) func(*command.Env) error {
	return func(env *command.Env) error {
		env.Client = cmp.Or(c.client, env.Client)
		return nil
	}
}

func (c *connector) commands() command.Group {
	return command.Group{Commands: []*command.Command{
		{Name: "connect", Args: "CLUSTER", Hidden: true, Help: "Continue a script at HOST:PORT, or with a context.", Run: c.connect},
	}}
}

func (c *connector) connect(ctx context.Context, env *command.Env, args []string) (any, error) {
	if env.Person() {
		return nil, errors.New("connect works in scripts only; leave the shell and run `kv repl HOST:PORT`")
	}
	if len(env.State.Status()) > 0 {
		return nil, errors.New("a load is running on this cluster; end it with `load stop`")
	}
	next := c.target
	if next.addr = args[0]; args[0] == "" {
		return nil, command.Misuse("CLUSTER is empty")
	} else if !strings.Contains(args[0], ":") {
		next = target{old: oldTarget{context: args[0]}}
	}
	next, err := next.withContext(io.Discard)
	if err != nil {
		return nil, err
	}
	dialed, err := next.dial(c.timeout)
	if err != nil {
		return nil, err
	}
	h, err := dialed.Health(ctx)
	if err != nil {
		dialed.Close()
		return nil, err
	}
	c.close()
	c.target, c.client = next, dialed
	env.History.Reset()
	return connected{h.ClusterName, h.Quorum, h.Reachable, h.Voters, h.Leader.Name, h.Leader.Address}, nil
}

// connected is the answer to `connect`.
type connected struct {
	Cluster       string `json:"cluster"`
	Quorum        bool   `json:"quorum"`
	Reachable     int    `json:"reachable_voters"`
	Voters        int    `json:"voters"`
	Leader        string `json:"leader,omitempty"`
	LeaderAddress string `json:"leader_address,omitempty"`
}

// Draw implements print.Drawer.
func (c connected) Draw(int) string {
	return fmt.Sprintf("Cluster %s: %d of %d voters are up.", print.Visible(c.Cluster), c.Reachable, c.Voters)
}
