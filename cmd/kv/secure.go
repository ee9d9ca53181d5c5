package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net"
	"path/filepath"
	"strconv"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/cmd/kv/internal/target"
	"kv/internal/words"
	"kv/node"
	"kv/repl/command"
)

func securityFlags(f *flag.FlagSet, c *node.Config) {
	f.StringVar(&c.Token, "token", "", "join a secured cluster with `TOKEN`; $KV_TOKEN, which other users cannot see")
	f.StringVar(&c.SecretFile, "secret", "", "with -peers, secure the cluster with the secret in `FILE`; $KV_SECRET_FILE")
	f.BoolVar(&c.Secure, "secure", false, "with -bootstrap, secure the cluster even on loopback")
	f.BoolVar(&c.AllowAnyone, "insecure-allow-anyone", false, "run an open cluster beyond loopback: anyone who reaches it can read and change all data")
	command.Value(f, &c.TLS.CA, "tls-ca", "trust the external CA in `FILE` instead of creating one", filepath.Abs)
	command.Value(f, &c.TLS.Cert, "tls-cert", "use the certificate in `FILE`, with the URI kv:member/NODE_ID", filepath.Abs)
	command.Value(f, &c.TLS.Key, "tls-key", "use the private key in `FILE`", filepath.Abs)
	f.BoolVar(&c.CommonNameUsers, "tls-cn-users", false, "with -tls-ca, let the common name of a client's certificate name a user")
}

// firstAdmin is the user who is added with a secured cluster.
const firstAdmin = "admin"

// markIfOpen lets the user's commands reach an open node that the user has started, also at the address of a login.
// A restarted member gets the mark even if it is secured, which has no effect.
func (n *nodeFlags) markIfOpen(l net.Listener) net.Listener {
	c := n.cfg
	isSecured := c.Secure || c.SecretFile != "" || c.Token != "" || c.TLS.CA != ""
	if isSecured || (!target.IsLoopback(l.Addr().String()) && !c.AllowAnyone) {
		return l
	}
	return profile.MarkOwnNode(l)
}

// localAddress returns where a new node listens for clients. Behind port mapping, the node's own machine may not
// reach the advertised address.
func (n *nodeFlags) localAddress() string {
	host := n.cfg.Host
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = node.DefaultHost
	}
	return net.JoinHostPort(host, strconv.Itoa(cmp.Or(n.cfg.KVPort, node.DefaultKVPort)))
}

// welcome logs the founder of a secured cluster in, and says how to add the next member. Only a person at a terminal
// gets a token for that: any other output may be a log, and whoever has the token can get all data and the CA's key.
func (n *nodeFlags) welcome(ctx context.Context, member *node.Node) error {
	addresses := []string{member.KVAddress()}
	if n.cfg.Advertise != "" {
		addresses[0] = n.localAddress()
	}
	c, err := client.Dial(addresses, client.WithCredentials(member.CredentialsFile()))
	if err != nil {
		return err
	}
	defer c.Close()
	if n.console != nil { // the greeting says the rest
		defer n.console.HideAudit()()
		if n.firstToken, err = c.CreateToken(ctx, client.TokenRequest{}); err != nil {
			return err
		}
		return n.logIn(ctx, c, addresses)
	}
	if err := n.logIn(ctx, c, addresses); err != nil {
		return err
	}
	access := "-addr " + words.ShellWord(addresses[0])
	if n.login == nil {
		access += " -credentials " + words.ShellWord(member.CredentialsFile())
		fmt.Fprintln(n.out, "To act as an admin, pass "+access)
	} else {
		access = "-context " + words.ShellWord(n.login.Login)
		fmt.Fprintln(n.out, n.login.short())
	}
	fmt.Fprintf(n.out, "The cluster is secured. To add a member, get a token and the member's command with:\n"+
		"  kv token %s -o table\n", access)
	return nil
}

// logIn adds the first admin, and saves a login. It does neither if no login can be saved, as in a service.
func (n *nodeFlags) logIn(ctx context.Context, founder *client.Client, addresses []string) error {
	dir, err := profile.MakeLoginDir()
	if err != nil || n.cfg.TLS.CA != "" {
		return nil
	}
	if err := founder.AddUser(ctx, firstAdmin, client.Grants{Admin: true}); err != nil {
		return err
	}
	token, err := founder.CreateToken(ctx, client.TokenRequest{User: firstAdmin})
	if err != nil {
		return err
	}
	saved, err := target.LogIn(ctx, dir, addresses, token, 0)
	if err != nil {
		return err
	}
	n.login = new(describeLogin(ctx, saved))
	return nil
}
