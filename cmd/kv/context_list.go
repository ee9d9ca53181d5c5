package main

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/internal/pki"
	"kv/repl/command"
	"kv/repl/print"
)

// shownContext is a context or a login in the answers of `context`.
type shownContext struct {
	Name       string       `json:"name"`
	Used       bool         `json:"used"`
	Addresses  []string     `json:"addresses"`
	TLS        bool         `json:"tls"`
	CA         string       `json:"ca" print:"null" head:",omitempty"`
	Cert       string       `json:"cert" print:"null" head:",omitempty"`
	Key        string       `json:"key" print:"null" head:",omitempty"`
	ServerName string       `json:"server_name" print:"null" head:"server name,omitempty"`
	Output     print.Format `json:"output" print:"null" head:",omitempty"`

	Kind        string `json:"kind" head:"-"` // context or login
	User        string `json:"user" print:"null" head:"-"`
	Credentials string `json:"credentials" print:"null" head:"-"`
}

func shownOf(kind, name string, used bool, c profile.Context) shownContext {
	if credentials, err := pki.ReadCredentials(c.Credentials); err == nil {
		c.User = credentials.Identity().Name
	}
	return shownContext{
		Name: name, Used: used, Addresses: c.Addresses, Output: c.Output,
		TLS: c.TLSFiles != profile.TLSFiles{} || c.Credentials != "", CA: c.CA, Cert: c.Cert, Key: c.Key, ServerName: c.ServerName,
		Kind: kind, User: c.User, Credentials: c.Credentials,
	}
}

// contextRow is a cluster in the list for a person.
type contextRow struct {
	Used    string `json:"used" head:"in use"`
	Name    string `json:"name"`
	Address string `json:"address"`
	User    string `json:"user" head:",omitempty"`
}

// all returns the contexts and then the logins. For programs on the command line, the used context is the one that
// `kv context use` has chosen, unless a login came later. Otherwise it is that of the cluster in use, which is
// returned, too.
func (c *contextCall) all(ctx context.Context, env *command.Env) (all []shownContext, inUse target.Cluster, err error) {
	saved, err := profile.ReadContexts()
	if err != nil {
		return nil, inUse, err
	}
	if c.shell != nil {
		inUse = c.shell.cluster
	} else if env.Screen || c.logins {
		inUse, _ = target.Target{}.During(ctx).Choose(0) // the list helps to repair a choice that fails
	} else if name, chosen, _ := profile.Choice(); chosen {
		inUse.Context = name
	}
	for _, name := range slices.Sorted(maps.Keys(saved.All)) {
		if err := c.holdPipe(ctx, saved.All[name].Credentials); err != nil {
			return nil, inUse, err
		}
		all = append(all, shownOf("context", name, name == inUse.Context, saved.All[name]))
	}
	for _, l := range profile.Logins() {
		all = append(all, shownOf("login", l.Name, l.Name == inUse.Name(), profile.Context{Addresses: l.Addresses, Credentials: l.File}))
	}
	return all, inUse, nil
}

func (c *contextCall) list(ctx context.Context, env *command.Env) (any, error) {
	all, inUse, err := c.all(ctx, env)
	if err != nil {
		return nil, err
	}
	if !env.Screen {
		return append([]shownContext{}, slices.DeleteFunc(all, func(s shownContext) bool { return s.Kind == "login" && !c.logins })...), nil
	}
	if len(inUse.Addresses) > 0 && !slices.ContainsFunc(all, func(s shownContext) bool { return s.Used }) {
		all = append(all, shownOf("", "(no name)", true, inUse.AsContext()))
	}
	var rows []contextRow
	for _, s := range all {
		row := contextRow{Name: s.Name, Address: strings.Join(s.Addresses, ","), User: s.User}
		if s.Used {
			row.Used = "*"
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// show returns the context or the login with a name, or else the current context.
func (c *contextCall) show(ctx context.Context, env *command.Env, name string) (any, error) {
	all, inUse, err := c.all(ctx, env)
	if err != nil {
		return nil, err
	}
	saved, err := profile.ReadContexts()
	if err != nil {
		return nil, err
	}
	if c.shell != nil || env.Screen {
		saved.Current = cmp.Or(inUse.Context, inUse.Login)
	}
	name = cmp.Or(name, saved.Current)
	if name == "" {
		return nil, command.Misuse("no context is in use; name one")
	}
	if i := slices.IndexFunc(all, func(s shownContext) bool { return s.Name == name }); i >= 0 {
		return all[i], nil
	}
	_, err = saved.Find(name)
	return nil, err
}
