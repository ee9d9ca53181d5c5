package target

import (
	"cmp"
	"errors"
	"flag"
	"slices"
	"strings"

	"kv/cmd/kv/internal/profile"
	"kv/repl/command"
)

// Define defines all flags of a target.
func (t *Target) Define(f *flag.FlagSet) {
	t.DefineAddr(f, "talk to")
	t.DefineCredentials(f)
	defineText(f, &t.secret, "secret", "act as an admin with the nodes' secret in `FILE` (default: $KV_SECRET_FILE)")
	t.DefineEtcd(f)
	defineText(f, &t.Context, "context", "use the context or the login `NAME`; $KV_CONTEXT")
}

// DefineCredentials defines only -credentials.
func (t *Target) DefineCredentials(f *flag.FlagSet) {
	const help = "use the credentials in `FILE` (default: $KV_CREDENTIALS, or those of a login)"
	defineText(f, &t.Credentials, "credentials", help)
}

// DefineAddr defines -addr, which may be repeated for one cluster. use begins its help, as "talk to" does.
func (t *Target) DefineAddr(f *flag.FlagSet, use string) {
	help := use + " the members at `HOST:PORT,…` (default: $KV_ADDR, the chosen context or login, or localhost:8080)"
	f.Func("addr", help, func(list string) error {
		if len(Split(list)) == 0 {
			return errors.New("it has no address")
		}
		t.addAddr(list)
		return nil
	})
	command.Allow(f, command.Repeated, "addr")
}

// defineText defines a flag, unless the command has one with that name itself.
func defineText(f *flag.FlagSet, value *string, name, help string) {
	if f.Lookup(name) == nil {
		f.StringVar(value, name, *value, help)
	}
}

// Arguments returns the list of addresses that the arguments of a command give. It refuses an empty argument, which is
// usually a variable that is not set.
func Arguments(args []string) (addr string, err error) {
	if slices.ContainsFunc(args, func(arg string) bool { return len(Split(arg)) == 0 }) {
		return "", command.Misuse("an address is empty; write HOST:PORT, such as %s", defaultAddress)
	}
	return strings.Join(args, ","), nil
}

// AddArguments adds the addresses that the arguments of a command give, as -addr does.
func (t *Target) AddArguments(args []string) error {
	list, err := Arguments(args)
	if list != "" {
		t.addAddr(list)
	}
	return err
}

// addrs returns the value of each -addr.
func (t Target) addrs() []string {
	return strings.FieldsFunc(t.earlier+t.Addr, func(r rune) bool { return r == 0 })
}

func (t *Target) addAddr(list string) {
	if t.Addr != "" && !slices.Contains(t.addrs(), list) {
		t.earlier += t.Addr + "\x00"
	}
	t.Addr = list
}

// Inside returns the target of a command that another command runs, as `every` does. The flags of both count.
func (t Target) Inside(outer Target) (Target, error) {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	if differ(t.Context, outer.Context) || differ(t.Credentials, outer.Credentials) || differ(t.secret, outer.secret) {
		return t, command.Misuse("-context, -credentials and -secret each take one value; give each of them once")
	}
	both := t.InScript(outer)
	both.Addr, both.earlier, both.Context = outer.Addr, outer.earlier, cmp.Or(t.Context, outer.Context)
	for _, list := range t.addrs() {
		both.addAddr(list)
	}
	return both, nil
}

// InScript returns the target of a line in a script. The line's own flags come before those of the script.
func (t Target) InScript(script Target) Target {
	if t.Addr == "" && t.Context == "" {
		t.Addr, t.earlier, t.Context = script.Addr, script.earlier, script.Context
	}
	t.Credentials, t.secret = cmp.Or(t.Credentials, script.Credentials), cmp.Or(t.secret, script.secret)
	t.tls = withDefaults(t.tls, script.tls)
	t.etcd = etcdAccess{
		user:       cmp.Or(t.etcd.user, script.etcd.user),
		password:   cmp.Or(t.etcd.password, script.etcd.password),
		skipVerify: t.etcd.skipVerify || script.etcd.skipVerify,
	}
	return t
}

func withDefaults(files, defaults profile.TLSFiles) profile.TLSFiles {
	return profile.TLSFiles{
		CA:         cmp.Or(files.CA, defaults.CA),
		Cert:       cmp.Or(files.Cert, defaults.Cert),
		Key:        cmp.Or(files.Key, defaults.Key),
		ServerName: cmp.Or(files.ServerName, defaults.ServerName),
	}
}

// named reports whether the command line names a cluster.
func (t Target) named() bool { return t.Addr != "" || t.Context != "" || t.Credentials != "" }

func (t Target) hasTLSFiles() bool { return t.tls != profile.TLSFiles{} }

func (t Target) hasEtcdFlags() bool { return t.hasTLSFiles() || t.etcd != etcdAccess{} }

// hasIdentity reports whether no login and no variable of kv may secure the connection.
func (t Target) hasIdentity() bool {
	return t.Credentials != "" || t.secret != "" || t.hasEtcdFlags() || t.Foreign
}

// check refuses flags that name two identities.
func (t Target) check() error {
	switch {
	case t.Credentials != "" && t.hasTLSFiles():
		return command.Misuse("give -credentials or -cacert, -cert and -key, not both")
	case t.Credentials != "" && t.hasEtcdFlags():
		return command.Misuse("-credentials is for kv, and -user for etcd: give one of them")
	case t.secret != "" && (t.Credentials != "" || t.hasEtcdFlags()):
		return command.Misuse("-secret excludes -credentials and the flags for etcd")
	}
	return nil
}

// checkForKV is for a cluster that is known to be a secured kv cluster. It refuses flags that would send a password
// there in plain text.
func (t Target) checkForKV() error {
	if t.etcd.user == "" || t.hasTLSFiles() {
		return nil
	}
	return command.Misuse("-user is for etcd, but the chosen cluster is a secured kv cluster; " +
		"leave out -user, or name the etcd by its address")
}
