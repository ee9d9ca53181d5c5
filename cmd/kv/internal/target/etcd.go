package target

import (
	"cmp"
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/term"

	"kv/client"
	"kv/cmd/kv/internal/profile"
	"kv/internal/dial"
	"kv/repl/command"
)

// etcdAccess has the flags of etcdctl that name no file.
type etcdAccess struct {
	user, password string
	skipVerify     bool
}

// DefineEtcd defines only the flags of etcdctl. It leaves out one that the command has itself.
func (t *Target) DefineEtcd(f *flag.FlagSet) {
	defineText(f, &t.tls.CA, "cacert", "etcd: trust the CA in `FILE`")
	defineText(f, &t.tls.Cert, "cert", "etcd: use the client certificate in `FILE`")
	defineText(f, &t.tls.Key, "key", "etcd: use the private key in `FILE`")
	defineText(f, &t.etcd.user, "user", "etcd: log in as `NAME[:PASSWORD]`")
	defineText(f, &t.etcd.password, "password", command.Hidden)
	f.BoolVar(&t.etcd.skipVerify, "insecure-skip-tls-verify", t.etcd.skipVerify, command.Hidden)
}

func (t Target) loadTLS(files profile.TLSFiles) (*tls.Config, error) {
	names := []string{files.CA}
	if files.Cert != "" && files.Key != "" { // Load reads both or neither
		names = append(names, files.Cert, files.Key)
	}
	if err := t.holdPipes(names...); err != nil {
		return nil, err
	}
	return client.TLSFiles(files).Load()
}

// secureAsEtcd sets the options of a cluster without credentials of kv. etcdctl's variables stand in for its flags,
// but must not keep a command from a kv node. So those for TLS count only if the address is https, or if the server
// speaks TLS. If it does not, they are for another server, and so is their password; that of -user then needs http.
func (t Target) secureAsEtcd(c *Cluster) error {
	addresses, timeout := c.Addresses, c.Timeout
	given, files := t.Addr, t.tls
	secure := strings.Contains(given, "https://") || t.hasTLSFiles() || t.etcd.skipVerify
	skipVerify, _ := strconv.ParseBool(t.variable("ETCDCTL_INSECURE_SKIP_TLS_VERIFY")) // anything else is false
	variables := profile.TLSFiles{CA: t.variable("ETCDCTL_CACERT"), Cert: t.variable("ETCDCTL_CERT"), Key: t.variable("ETCDCTL_KEY")}
	wantsTLS := variables != profile.TLSFiles{} || skipVerify
	files.CA = cmp.Or(files.CA, variables.CA)
	if t.inherits() {
		files.ServerName = cmp.Or(files.ServerName, parent().Get("server-name"))
	}
	if files.Cert == "" && files.Key == "" {
		files.Cert, files.Key = variables.Cert, variables.Key
	}
	config, err := t.loadTLS(files)
	if err == nil {
		config.InsecureSkipVerify = t.etcd.skipVerify || skipVerify && t.tls.CA == ""
	}
	if !secure && wantsTLS && !strings.Contains(given, "http://") {
		if given != "" {
			tcp := &dial.TCP{Network: t.network}
			secure = ProbeTLS(tcp, addresses, config, timeout, cmp.Or(timeout, connectTimeout))
		}
		if !secure && t.etcd.user != "" {
			return command.Misuse("the ETCDCTL variables ask for TLS, but no server has answered with it; "+
				"to send the password of -user unencrypted, write the address as http://%s", addresses[0])
		}
	}
	if secure && err != nil {
		return err
	}
	variable := t.variable
	if !secure && wantsTLS {
		variable = func(string) string { return "" }
	}
	user, password, err := t.etcd.login(variable)
	c.options, c.secure = []client.Option{client.WithEtcd(user, password)}, secure
	c.access = access{"ETCDCTL_USER": user, "ETCDCTL_PASSWORD": password}
	if secure {
		c.options, c.Target.tls.ServerName = append(c.options, client.WithTLS(config)), files.ServerName
		c.access["ETCDCTL_CACERT"], c.access["ETCDCTL_CERT"], c.access["ETCDCTL_KEY"] = absolute(files.CA), absolute(files.Cert), absolute(files.Key)
		if config.InsecureSkipVerify {
			c.access["ETCDCTL_INSECURE_SKIP_TLS_VERIFY"] = "true"
		}
	}
	return err
}

// login returns the user and the password. It asks for the password of -user at a terminal.
func (e etcdAccess) login(variable func(name string) string) (user, password string, err error) {
	user, password = e.user, e.password
	if user == "" {
		user = variable("ETCDCTL_USER")
	}
	if password == "" && !strings.Contains(user, ":") {
		password = variable("ETCDCTL_PASSWORD")
	}
	switch in := int(os.Stdin.Fd()); {
	case user == "" && e.password != "":
		return "", "", command.Misuse("-password needs -user, and is for etcd; users of kv log in with `kv login`")
	case password != "": // then the name may have a colon
	case e.user == "" || strings.Contains(user, ":"):
		user, password, _ = strings.Cut(user, ":")
	case !term.IsTerminal(in):
		return "", "", command.Misuse("the password is missing: give -user NAME:PASSWORD, or set ETCDCTL_PASSWORD")
	default:
		fmt.Fprint(os.Stderr, "Password: ")
		typed, err := term.ReadPassword(in)
		fmt.Fprintln(os.Stderr)
		return user, string(typed), err
	}
	return user, password, nil
}

// check returns an error if a kv node would ignore -user.
func (e etcdAccess) check(c *client.Client) error {
	if e.user == "" {
		return nil
	}
	ctx := context.Background()                                    // the client has a timeout
	if _, err := c.Status(ctx, ""); err == nil && !c.IsEtcd(ctx) { // the command meets any error, too
		return command.Misuse("-user is for etcd, but this is a kv cluster, which has no passwords; see `kv help login`")
	}
	return nil
}
